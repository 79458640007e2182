package conformance

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// Stateless is a handler that has no connection and no sessions, such as an HTTP handler.
type Stateless struct {
	// Hello describes the handler's kinds.
	Hello *gestav1.Hello
	// Execute returns the handler's result for a cold task.
	Execute func(ctx context.Context, task *gestav1.Task) (*gestav1.Result, error)
}

// Play runs the parts of a script that apply to a stateless handler: the cold tasks that have a single part and are for
// one of its kinds. It ignores what the results say about sessions and revisions, and allows states that were not
// requested. If the script does not apply, skipped gives the reason.
func (h *Stateless) Play(ctx context.Context, script Script) (skipped string, err error) {
	if command := script.missingCommand(h.Hello); command != "" {
		return "the handler does not declare the command " + command, nil
	}
	if err := cmp.Or(script.checkSends(h.Hello), script.checkFields(h.Hello)); err != nil {
		return "", err
	}
	skipped = "none of its tasks applies to this handler"
	tasks := map[uint64]*gestav1.Task{}
	for _, st := range script.steps {
		for _, task := range st.frame.GetTasks() {
			if h.accepts(task) {
				tasks[task.GetId()] = task
			}
		}
		if st.kind != stepExpect || tasks[st.task] == nil {
			continue
		}
		got, err := h.Execute(ctx, tasks[st.task])
		if err == nil {
			err = compare(withoutSession(st.want).(map[string]any), got)
		}
		if err != nil {
			return "", fmt.Errorf("%s:%d: %w", script.Name, st.line, err)
		}
		skipped = ""
	}
	return skipped, nil
}

// accepts reports whether the handler can execute a task by itself. Later parts of a task have no base.
func (h *Stateless) accepts(task *gestav1.Task) bool {
	return task.GetBase() == gestav1.TaskBase_TASK_BASE_COLD && !task.GetMore() &&
		slices.ContainsFunc(h.Hello.GetKinds(), func(k *gestav1.EntityKind) bool { return k.GetName() == task.GetKind() })
}

// withoutSession returns a copy of a pattern without the members that a stateless handler need not match.
func withoutSession(pattern any) any {
	switch p := pattern.(type) {
	case []any:
		p = slices.Clone(p)
		for i := range p {
			p[i] = withoutSession(p[i])
		}
		return p
	case map[string]any:
		p = maps.Clone(p)
		for name, value := range p {
			switch {
			case name == "kept", name == "revision", name == "state" && value == false:
				delete(p, name)
			case name != "data" && name != "metadata" && name != "details": // these belong to the application
				p[name] = withoutSession(value)
			}
		}
		return p
	}
	return pattern
}
