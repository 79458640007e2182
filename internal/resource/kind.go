package resource

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/event"
)

// Kind describes a resource kind: the facts that do not depend on the state of a cluster. See kinds.go.
type Kind struct {
	name string
	body reflect.Type
	// maxBytes replaces MaxBytes, and checkName replaces the rules for topic names.
	maxBytes  int
	checkName func(name string) error

	// These implement the methods of Declaration. Each is nil if it does not apply to the kind.
	reads       func(d *Declaration, topic string) bool
	declares    func(d *Declaration) []string
	isExternal  func(d *Declaration) bool
	environment func(d *Declaration, field string) Environment

	// rejectsEvents implements Resource.MayRejectEvents. It is nil if no resource of the kind rejects events.
	rejectsEvents func(r *Resource) bool
	// topicDeletionNote is the format of TopicDeletionNote, with a verb for the resource's name.
	topicDeletionNote string

	// ConsumesEvents is set if the resources process each event of the topics that they read, as it arrives.
	ConsumesEvents bool
	// ManagedByTopic is set if the permissions on the topic in the field topic decide who manages a resource.
	ManagedByTopic bool
	// AutoPaused is set if a recovery, a restore or the flag --paused pauses all resources of the kind.
	AutoPaused bool
	// ControlsAccess is set if the resources grant access. A restore takes the newest ones, whatever its target time, so
	// that it does not undo a revocation.
	ControlsAccess bool
	// DeletionNotes describes the consequences of deleting a resource, in complete sentences.
	DeletionNotes []string
}

// when adapts a predicate on the Go type of a kind.
func when[B body](f func(B) bool) func(*Declaration) bool {
	return func(d *Declaration) bool { return f(d.Body.(B)) }
}

// method adapts a method of the Go type of a kind.
func method[B body, R any](f func(B, string) R) func(*Declaration, string) R {
	return func(d *Declaration, arg string) R { return f(d.Body.(B), arg) }
}

// The resource kinds.
const (
	KindTopic        = "topic"
	KindSubscription = "subscription"
	KindSource       = "source"
	KindAccess       = "access"
	KindIssuer       = "issuer"
	KindAudit        = "audit"
	KindSchema       = "schema"
	KindDescriptors  = "descriptors"
	KindUnique       = "unique"
	KindBackup       = "backup"
	KindView         = "view"
	KindOwnership    = "ownership"
)

// unknownKind describes the kinds of newer releases.
var unknownKind = &Kind{}

// KindOf returns the description of a kind, which the caller must not modify. That of an unknown kind is empty.
func KindOf(name string) *Kind {
	for _, k := range kinds {
		if k.name == name {
			return k
		}
	}
	return unknownKind
}

// CheckKind returns an error if name is not a resource kind.
func CheckKind(name string) error {
	if KindOf(name) == unknownKind {
		return errs.New(errs.Invalid, "kind is %.60q; valid kinds are %s%s", name, strings.Join(Kinds(), ", "), suggest.DidYouMean(name, Kinds())).With("field", "kind")
	}
	return nil
}

// Kinds returns the names of all resource kinds.
func Kinds() (all []string) {
	for _, k := range kinds {
		all = append(all, k.name)
	}
	return all
}

// CheckName returns an error if name is not a valid name for a resource of a kind.
func CheckName(kind, name string) error {
	if check := KindOf(kind).checkName; check != nil {
		return check(name)
	}
	return event.CheckTopic(name)
}

// maxBytesOf returns the size limit for a resource of a kind.
func maxBytesOf(kind string) int { return cmp.Or(KindOf(kind).maxBytes, MaxBytes) }

// ReadsTopics reports whether resources of the kind can be among the readers of a topic.
func (k *Kind) ReadsTopics() bool { return k.reads != nil }

// Reads reports whether the resource reads the events of a topic.
func (d *Declaration) Reads(topic string) bool {
	k := KindOf(d.Kind)
	return k.ReadsTopics() && k.reads(d, topic)
}

// DeclaredTopics returns the topics for application events that exist once the resource is applied.
func (d *Declaration) DeclaredTopics() []string {
	if declares := KindOf(d.Kind).declares; declares != nil {
		return declares(d)
	}
	return nil
}

// MayBeExternal reports whether resources of the kind can use an external system.
func (k *Kind) MayBeExternal() bool { return k.isExternal != nil }

// IsExternal reports whether the resource uses an external system, through the nodes' network and secrets.
func (d *Declaration) IsExternal() bool {
	k := KindOf(d.Kind)
	return k.MayBeExternal() && k.isExternal(d)
}

// Environment returns the environment of the expression in a field, which Expressions must have visited.
func (d *Declaration) Environment(field string) Environment {
	return KindOf(d.Kind).environment(d, field)
}

// MayRejectEvents reports whether the resource can cause events to be rejected. Shards record its version in their logs.
func (r *Resource) MayRejectEvents() bool {
	rejects := KindOf(r.Kind).rejectsEvents
	return rejects != nil && rejects(r)
}

// TopicDeletionNote describes what the deletion of a topic does to a resource that uses it.
func TopicDeletionNote(kind, name string) string {
	if format := KindOf(kind).topicDeletionNote; format != "" {
		return fmt.Sprintf(format, name)
	}
	return kind + " " + name + " references the topic; that resource and the data it has written are not deleted"
}
