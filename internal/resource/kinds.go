package resource

import (
	"cmp"
	"reflect"

	"github.com/gesta-db/gesta/internal/event"
)

// kinds describes all kinds, in the order in which they are created.
var kinds = []*Kind{
	topicKind, subscriptionKind, sourceKind, accessKind, issuerKind, schemaKind,
	descriptorsKind, uniqueKind, auditKind, backupKind, viewKind, ownershipKind,
}

var topicKind = &Kind{
	name:          KindTopic,
	body:          reflect.TypeFor[Topic](),
	declares:      func(d *Declaration) []string { return []string{d.Name} },
	isExternal:    when(func(t *Topic) bool { return t.Kafka != nil }),
	rejectsEvents: requiresSchemas,
	DeletionNotes: []string{"The topic itself is deleted, which requires that it has no events."},
}

var subscriptionKind = &Kind{
	name:           KindSubscription,
	body:           reflect.TypeFor[Subscription](),
	checkName:      checkSubscriptionName,
	reads:          method((*Subscription).Reads),
	isExternal:     when((*Subscription).IsExternal),
	environment:    method((*Subscription).environment),
	ConsumesEvents: true,
	AutoPaused:     true,
	DeletionNotes: []string{
		"Delivery stops, and the subscription's checkpoints and its list of parked events are deleted.",
		"Data that was already delivered remains in the sink.",
	},
}

var sourceKind = &Kind{
	name:           KindSource,
	body:           reflect.TypeFor[Source](),
	reads:          method((*Source).reads),
	declares:       func(d *Declaration) []string { return d.Body.(*Source).Topics() },
	isExternal:     when((*Source).IsExternal),
	environment:    allFields(LanguagePrivate),
	ConsumesEvents: true,
	AutoPaused:     true,
	DeletionNotes: []string{
		"Ingestion stops, and any replication slot and publication that Gesta created for the source are dropped.",
		"The ingested events remain.",
	},
}

var accessKind = &Kind{
	name:           KindAccess,
	body:           reflect.TypeFor[Access](),
	ControlsAccess: true,
	DeletionNotes:  []string{"The rule's subjects lose the permissions that no other rule grants them."},
}

var issuerKind = &Kind{
	name:           KindIssuer,
	body:           reflect.TypeFor[Issuer](),
	isExternal:     always[*Declaration],
	environment:    allFields(LanguageClaims),
	ControlsAccess: true,
	DeletionNotes:  []string{"Tokens from the issuer are no longer accepted."},
}

var schemaKind = &Kind{
	name:          KindSchema,
	body:          reflect.TypeFor[EventSchema](),
	environment:   allFields(LanguagePrivate),
	rejectsEvents: always[*Resource],
	DeletionNotes: []string{"New events are no longer validated against the schema. Stored events do not change."},
}

var descriptorsKind = &Kind{
	name:     KindDescriptors,
	body:     reflect.TypeFor[Descriptors](),
	maxBytes: 4 * MaxBytes, // they cover a whole application, not one event type
	DeletionNotes: []string{
		"The topic's Protobuf events and states are no longer converted to JSON, unless a schema or handler describes them.",
	},
}

var uniqueKind = &Kind{
	name:           KindUnique,
	body:           reflect.TypeFor[Unique](),
	environment:    allFields(LanguageConstraint),
	rejectsEvents:  always[*Resource],
	ManagedByTopic: true,
	DeletionNotes:  []string{"Entities may have the same value from now on. Their events do not change."},

	topicDeletionNote: "unique constraint %s is deleted too",
}

var auditKind = &Kind{
	name: KindAudit,
	body: reflect.TypeFor[Audit](),
	DeletionNotes: []string{
		"Callers and operations are no longer recorded. The audit log remains, and can then be erased.",
	},
}

var backupKind = &Kind{
	name:          KindBackup,
	body:          reflect.TypeFor[Backup](),
	isExternal:    always[*Declaration],
	AutoPaused:    true,
	DeletionNotes: []string{"New events are no longer backed up. The repository's contents remain."},
}

var viewKind = &Kind{
	name: KindView,
	body: reflect.TypeFor[View](),
	checkName: func(name string) error {
		plain := PlainViewName(name)
		return cmp.Or(event.CheckTopic(plain), checkViewName(plain))
	},
	reads:          method((*View).reads),
	environment:    method((*View).environment),
	ConsumesEvents: true,
	ManagedByTopic: true,
	DeletionNotes:  []string{"Every node deletes the view's table, and queries that read it fail. The events remain."},

	topicDeletionNote: "view %s loses all its rows",
}

var ownershipKind = &Kind{
	name:          KindOwnership,
	body:          reflect.TypeFor[Ownership](),
	reads:         method((*Ownership).reads),
	environment:   allFields(LanguageValue),
	DeletionNotes: []string{"Its owners can no longer be erased. Erasures in progress continue, and receipts remain."},

	topicDeletionNote: "ownership %s lists the topic, and is not deleted",
}

func always[T any](T) bool { return true }
