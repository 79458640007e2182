package entity

import (
	"fmt"
	"maps"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// During a rolling deployment, the builds of a service support different commands and events, so each entity must be
// routed to a build that can serve it. The checks run where they are free: for a command when it is added to a task,
// and for events when they are loaded.

// requirements lists the capabilities that a handler must have to serve an entity's next task.
type requirements struct {
	command string         // the command to support, if any
	events  []eventVersion // the event versions to read
}

// choose selects the handler for an entity's key hash by rendezvous hashing, so that a joining or leaving handler moves
// only its own keys. It considers handlers that meet the requirements n, and prefers responsive ones. It returns nil if
// there is none.
func (k *kind) choose(hash uint64, n requirements) *binding {
	var best *binding
	var bestScore uint64
	for _, b := range k.bindings {
		if !b.conf.meets(n) {
			continue
		}
		n := mix(hash ^ b.attachment.hash)
		if best == nil || best.attachment.unresponsive && !b.attachment.unresponsive || best.attachment.unresponsive == b.attachment.unresponsive && n > bestScore {
			best, bestScore = b, n
		}
	}
	return best
}

// hashOf returns a hash that is stable across nodes and restarts, because it determines the placement of keys.
func hashOf(s string) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(s) {
		h = (h ^ uint64(s[i])) * 1099511628211
	}
	return mix(h)
}

// mix is the splitmix64 finalizer.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// meets reports whether the handler supports the command in n and can load all of its event versions.
func (k *KindConfig) meets(n requirements) bool {
	_, supported := k.command(n.command)
	return supported && !slices.ContainsFunc(n.events, func(v eventVersion) bool { return !k.canLoad([]byte(v.typ), v.version) })
}

// canLoad reports whether the handler folds or skips events of a type and version, either as stored or after a schema
// migration.
func (k *KindConfig) canLoad(typ []byte, version uint32) bool {
	return k.accepts(typ, version) || k.migrations != nil && k.migrations().CanMigrate([]byte(k.Name), typ, version, k.accepts)
}

// accepts reports whether the handler has declared that it folds or skips events of a type and version.
func (k *KindConfig) accepts(typ []byte, version uint32) bool {
	return k.readsEvent(typ, version) || k.ignores(typ, version)
}

// command returns the message types of the named command, and whether the handler supports it. The empty name, a state
// query, is always supported.
func (k *KindConfig) command(name string) (CommandType, bool) {
	t, ok := k.Commands[name]
	return t, ok || k.Commands == nil || name == ""
}

// unreadableVersions returns the distinct types and versions among encoded events that the handler neither folds nor
// skips. The events must already be migrated.
func (k *KindConfig) unreadableVersions(events [][]byte) (missing []eventVersion) {
	if k.Events == nil {
		return nil
	}
	for _, e := range events {
		var view eventwire.View
		if eventwire.ViewRecorded(e, &view) != nil {
			continue // the handler reports the malformed event
		}
		number := eventwire.ViewVersion(view.Event)
		if k.accepts(view.Type, number) {
			continue
		}
		if v := (eventVersion{string(view.Type), number}); !slices.Contains(missing, v) {
			missing = append(missing, v)
		}
	}
	return missing
}

// formatVersions formats event versions as a sorted, comma-separated list for a message. A long list is truncated.
func formatVersions(versions []eventVersion) string {
	texts := make([]string, len(versions))
	for i, v := range versions {
		texts[i] = v.typ + " version " + strconv.FormatUint(uint64(v.version), 10)
	}
	sort.Strings(texts)
	return joinTruncated(texts)
}

// joinTruncated joins the first 32 strings and appends the number of the rest.
func joinTruncated(texts []string) string {
	const limit = 32
	if more := len(texts) - limit; more > 0 {
		return strings.Join(texts[:limit], ", ") + fmt.Sprintf(" and %d more", more)
	}
	return strings.Join(texts, ", ")
}

// supports reports whether any handler of the kind supports a command.
func (k *kind) supports(command string) bool {
	for _, b := range k.bindings {
		if _, ok := b.conf.command(command); ok {
			return true
		}
	}
	return false
}

// errNoCommand returns the error for a command that no handler of the kind supports. It lists the supported commands.
func errNoCommand(k *kind, command string) error {
	names := map[string]bool{}
	for _, b := range k.bindings {
		for name := range b.conf.Commands {
			names[name] = true
		}
	}
	return errs.New(errs.Invalid, "entity kind %s does not support command %.80q; supported commands: %s", k.name, command, joinTruncated(slices.Sorted(maps.Keys(names)))).
		With("field", "command")
}

// errNoHandler returns the error for a call that gave up waiting for a handler. It names the cause: none is attached,
// none reads the event versions in requires, or the last process is protected from a suspect.
func errNoHandler(k *kind, key string, requires []eventVersion) error {
	if len(k.bindings) == 0 {
		return errs.New(errs.Unavailable, "no handler is attached for entity kind %s; nothing was executed; start a handler to run commands or compute states (see docs/concepts/entities-and-snapshots.md)", k.name).With("reason", "no_handler").With("kind", k.name)
	}
	if len(requires) == 0 {
		return errLastProcessProtected(k.name, key)
	}
	unreadable := formatVersions(requires)
	return errs.New(errs.Unavailable, "no attached handler can read all events of entity %s/%s: %s; the command was not executed; start a build that reads them or, if they were written by mistake, add them to the handler's ignored events", k.name, key, unreadable).
		With("reason", "unreadable").With("kind", k.name).With("unreadable", unreadable)
}
