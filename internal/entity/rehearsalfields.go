package entity

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// This file compares the commands and fields of a rehearsed build with those in use.

// eventFieldConflictsWith describes the fields of events that only a candidate or only an attached build declares.
func (f *fleet) eventFieldConflictsWith(candidate *profile) (conflicts []string) {
	for _, p := range f.profiles {
		running := "the running " + f.describe(p.ID)
		for _, field := range ignoredEventFields(p, candidate) {
			conflicts = append(conflicts, fmt.Sprintf("%s ignores %s", running, field))
		}
		for _, field := range ignoredEventFields(candidate, p) {
			conflicts = append(conflicts, "the candidate ignores "+field)
		}
	}
	slices.Sort(conflicts)
	return slices.Compact(conflicts)
}

// removedFields returns the fields of a command that an attached build declares and a candidate would drop. complete is
// false if the command may also be sent with others, because some build does not declare its fields or none is attached.
func (f *fleet) removedFields(candidate *profile, command string) (paths []string, complete bool) {
	kept := candidate.Commands[command]
	if kept == nil {
		return nil, true
	}
	complete = len(f.profiles) > 0
	for _, p := range f.profiles {
		if declared := p.Commands[command]; declared != nil {
			paths = append(paths, kept.Lacks(declared)...)
		} else {
			complete = false
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths), complete
}

// allRemovedFields returns the removedFields of all commands.
func (f *fleet) allRemovedFields(candidate *profile) (removed []*gestav1.UnacceptedCommand) {
	for _, command := range slices.Sorted(maps.Keys(candidate.Commands)) {
		paths, _ := f.removedFields(candidate, command)
		for _, path := range paths {
			removed = append(removed, &gestav1.UnacceptedCommand{Command: command, Field: path})
		}
	}
	return removed
}

// pendingWithoutCommand returns the commands of pending timers and actions that a candidate lacks. A canceled call keeps its
// progress.
func (d *Dispatcher) pendingWithoutCommand(ctx context.Context, candidate *profile) ([]*gestav1.UnacceptedCommand, error) {
	if d.cfg.PendingCommands == nil || candidate.Commands == nil {
		return nil, nil
	}
	names, err := d.cfg.PendingCommands(ctx, candidate.Kind, func(command string) bool { return !candidate.supports(command) })
	var pending []*gestav1.UnacceptedCommand
	for _, name := range names {
		pending = append(pending, &gestav1.UnacceptedCommand{Command: name})
	}
	return pending, err
}

// pendingWithoutField returns the commands of pending timers and actions of which a candidate would drop a field. It reads
// only those whose fields may have changed.
func (d *Dispatcher) pendingWithoutField(ctx context.Context, f *fleet, candidate *profile) ([]*gestav1.UnacceptedCommand, error) {
	changed := map[string]bool{}
	for command := range candidate.Commands {
		if paths, complete := f.removedFields(candidate, command); paths != nil || !complete {
			changed[command] = true
		}
	}
	if d.cfg.PendingFields == nil || len(changed) == 0 {
		return nil, nil
	}
	firstDropped := func(command string, payload *event.Payload) string {
		dropped, _ := candidate.dropped(&Call{Request: Request{Command: command, Payload: *payload}})
		return cmp.Or(dropped.Paths...)
	}
	fields, err := d.cfg.PendingFields(ctx, candidate.Kind, func(command string) bool { return changed[command] }, firstDropped)
	var pending []*gestav1.UnacceptedCommand
	for _, command := range slices.Sorted(maps.Keys(fields)) {
		pending = append(pending, &gestav1.UnacceptedCommand{Command: command, Field: fields[command]})
	}
	return pending, err
}

// checkPending adds a started candidate's findings about pending timers and actions: the given commands and fields, and
// the values that its types reject. It reads only the commands whose types may have narrowed.
func (d *Dispatcher) checkPending(ctx context.Context, f *fleet, c *typeComparison, lacking []*gestav1.UnacceptedCommand) error {
	for _, u := range lacking {
		what := "command " + u.Command
		if u.Field != "" {
			what = "field " + u.Field + " of " + what
		}
		c.addPending(u.Command, what)
	}
	narrowed := map[string]bool{}
	for command, t := range c.candidate.declaredKind().Commands {
		acceptsMore := func(p *profile) bool {
			before := p.declaredKind().Commands[command]
			return before == nil || len(declared.Unaccepted(before, t)) > 0
		}
		if t != nil && (len(f.profiles) == 0 || slices.ContainsFunc(f.profiles, acceptsMore)) {
			narrowed[command] = true
		}
	}
	if d.cfg.PendingFields == nil || len(narrowed) == 0 {
		return nil
	}
	describeRejected := func(command string, payload *event.Payload) string {
		t := c.candidate.Types.Commands[command]
		check := t.CheckProtobuf
		if isJSON(payload.ContentType) {
			check = t.Check
		}
		hasOwnData := len(payload.Data) > 0 && payload.Type != handling.ActionFailureType
		if hasOwnData && check(payload.Data) == declared.Rejects {
			return "command " + command + " with data that its type does not allow"
		}
		return ""
	}
	rejected, err := d.cfg.PendingFields(ctx, c.candidate.Kind, func(command string) bool { return narrowed[command] }, describeRejected)
	for command, what := range rejected {
		c.addPending(command, what)
	}
	return err
}
