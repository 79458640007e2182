package resource

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/event"
)

// CheckName returns an error if name is not a valid resource name. The rules are those for topic names. Subscription
// names may also contain capital letters, so that migrated read sides keep their names. A view cannot have the name
// of a built-in table.
func CheckName(kind, name string) error {
	if kind == KindView {
		return cmp.Or(event.CheckTopic(name), checkViewName(name))
	}
	if kind == KindSubscription {
		name = strings.Map(func(r rune) rune {
			if r >= 'A' && r <= 'Z' {
				return r + 'a' - 'A'
			}
			return r
		}, name)
	}
	return event.CheckTopic(name)
}

// kind is a resource kind and its Go type.
type kind struct {
	name string
	body reflect.Type
}

// kinds lists all kinds, in the order in which they are created.
var kinds = []kind{
	{KindTopic, reflect.TypeFor[Topic]()}, {KindSubscription, reflect.TypeFor[Subscription]()}, {KindSource, reflect.TypeFor[Source]()},
	{KindAccess, reflect.TypeFor[Access]()}, {KindIssuer, reflect.TypeFor[Issuer]()}, {KindSchema, reflect.TypeFor[EventSchema]()},
	{KindDescriptors, reflect.TypeFor[Descriptors]()}, {KindUnique, reflect.TypeFor[Unique]()}, {KindAudit, reflect.TypeFor[Audit]()},
	{KindBackup, reflect.TypeFor[Backup]()}, {KindView, reflect.TypeFor[View]()},
	{KindOwnership, reflect.TypeFor[Ownership]()},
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

// indexOf returns the index of the named kind in kinds, or -1.
func indexOf(name string) int {
	return slices.IndexFunc(kinds, func(k kind) bool { return k.name == name })
}

// CheckKind returns an error if name is not a resource kind.
func CheckKind(name string) error {
	if indexOf(name) < 0 {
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
