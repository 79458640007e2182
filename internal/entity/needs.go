package entity

import (
	"fmt"
	"maps"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
)

// While a deploy rolls, the builds of a service differ in the commands that they take and the events that they read. So an entity goes to
// one that can serve it, and that is known where it costs nothing: of a command when it is put into a task, of events when they are loaded.

// needs is what a handler must be able to do to serve an entity now.
type needs struct {
	command string    // to take this one; empty: none
	events  []version // to read these
}

func (k *KindConfig) meets(n needs) bool {
	_, takes := k.command(n.command)
	return takes && !slices.ContainsFunc(n.events, func(v version) bool { return !k.passes([]byte(v.typ), v.version) })
}

// passes reports whether an entity with an event can be served: the handler takes it, or what a migration makes of it.
func (k *KindConfig) passes(typ []byte, version uint32) bool {
	return k.takes(typ, version) || k.migrations != nil && k.migrations().Leads([]byte(k.Name), typ, version, k.takes)
}

// takes reports whether a handler can be given an event: it is folded, or passed over.
func (k *KindConfig) takes(typ []byte, version uint32) bool {
	return k.reads(typ, version) || k.ignores(typ, version)
}

// command gives the types of a command; false: it is not taken. The empty one, which asks for the state, always is.
func (k *KindConfig) command(name string) (CommandType, bool) {
	t, ok := k.Commands[name]
	return t, ok || k.Commands == nil || name == ""
}

// unread gives those of an entity's events that a handler does not read, each once. They were migrated for it.
func (k *KindConfig) unread(events [][]byte) (missing []version) {
	if k.Events == nil {
		return nil
	}
	for _, e := range events {
		var view eventwire.View
		if eventwire.ViewRecorded(e, &view) != nil {
			continue // whoever folds it finds that
		}
		number := eventwire.ViewVersion(view.Event)
		if k.takes(view.Type, number) {
			continue
		}
		if v := (version{string(view.Type), number}); !slices.Contains(missing, v) {
			missing = append(missing, v)
		}
	}
	return missing
}

// listed tells of versions, in order and not of too many.
func listed(versions []version) string {
	texts := make([]string, len(versions))
	for i, v := range versions {
		texts[i] = v.typ + " version " + strconv.FormatUint(uint64(v.version), 10)
	}
	sort.Strings(texts)
	return some(texts)
}

// some lists texts, and says how many there are beyond the first ones.
func some(texts []string) string {
	const most = 32
	if more := len(texts) - most; more > 0 {
		return strings.Join(texts[:most], ", ") + fmt.Sprintf(" and %d more", more)
	}
	return strings.Join(texts, ", ")
}

// takes reports whether any of those that serve a kind takes a command.
func (k *kind) takes(command string) bool {
	for _, s := range k.seats {
		if _, ok := s.conf.command(command); ok {
			return true
		}
	}
	return false
}

func errNoCommand(k *kind, command string) error {
	taken := map[string]bool{}
	for _, s := range k.seats {
		for name := range s.conf.Commands {
			taken[name] = true
		}
	}
	return errs.New(errs.Invalid, "entity kind %s does not support command %.80q; supported commands: %s", k.name, command, some(slices.Sorted(maps.Keys(taken)))).
		With("field", "command")
}

// errNoHandler tells why nobody can serve an entity that holds certain events.
func errNoHandler(k *kind, key string, holds []version) error {
	if len(k.seats) == 0 {
		return errs.New(errs.Unavailable, "no handler is attached for entity kind %s; the command was not executed; start a handler for it (see docs/concepts/entities-and-snapshots.md)", k.name).With("reason", "no_handler").With("kind", k.name)
	}
	if len(holds) == 0 {
		return errSpared(k.name, key)
	}
	unreadable := listed(holds)
	return errs.New(errs.Unavailable, "no attached handler can read all events of entity %s/%s: %s; the command was not executed; start a build that reads them or, if they were written by mistake, add them to the handler's ignored events", k.name, key, unreadable).
		With("reason", "unreadable").With("kind", k.name).With("unreadable", unreadable)
}
