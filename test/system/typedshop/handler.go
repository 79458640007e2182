package typedshop

import (
	"fmt"
	"maps"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// handler runs the tasks of one attachment. The histories are short, so a task has one part.
type handler struct {
	build    *Build
	sessions map[sessionID]Facts
}

type sessionID struct {
	kind, key string
	number    uint64
}

// entity is an entity during a task.
type entity struct {
	*Kind
	task     *gestav1.Task
	state    Facts
	revision uint64
}

func (h *handler) run(task *gestav1.Task) *gestav1.Result {
	result := &gestav1.Result{TaskId: task.Id}
	id := sessionID{task.Kind, task.Key, task.Session}
	e := &entity{Kind: h.build.Kinds[task.Kind], task: task, state: Facts{}, revision: task.Revision}
	if task.Base != gestav1.TaskBase_TASK_BASE_COLD {
		e.state = maps.Clone(h.sessions[id])
	}
	if e.state == nil {
		result.Missing = true
		return result
	}
	if err := e.load(); err != nil {
		result.Failure = h.failure(err)
		return result
	}
	if task.WantState {
		result.State = e.snapshot()
	}
	for _, command := range task.Commands {
		decision, err := e.decide(command)
		if err != nil {
			decision = &gestav1.Decision{Outcome: &gestav1.Decision_Failure{Failure: h.failure(err)}}
		}
		result.Decisions = append(result.Decisions, decision)
	}
	if task.Session != 0 {
		h.sessions[id] = e.state
		result.Kept = true
		result.Revision = e.revision
	}
	return result
}

func (h *handler) failure(err error) *gestav1.Failure {
	return &gestav1.Failure{Message: fmt.Sprintf("build %s: %v", h.build.Name, err)}
}

// load applies the task's snapshot and events.
func (e *entity) load() (err error) {
	if snapshot := e.task.Carried; snapshot != nil {
		e.state, err = e.State.Decode(snapshot.Data)
		if err != nil {
			return fmt.Errorf("snapshot: %w", err)
		}
	}
	for _, recorded := range e.task.Events {
		if err := e.apply(recorded.Event); err != nil {
			return err
		}
	}
	return nil
}

func (e *entity) apply(event *gestav1.Event) error {
	if event.Type == "gesta.deleted" {
		clear(e.state)
		return nil
	}
	declared := e.Events[event.Type]
	if declared == nil || int(event.SchemaVersion) >= len(declared.Versions) {
		return fmt.Errorf("event %s version %d is not declared", event.Type, event.SchemaVersion)
	}
	facts, err := declared.Versions[event.SchemaVersion].Decode(event.Data)
	if err != nil {
		return fmt.Errorf("event %s version %d: %w", event.Type, event.SchemaVersion, err)
	}
	e.Fold(e.state, event.Type, facts)
	return nil
}

func (e *entity) decide(command *gestav1.Command) (*gestav1.Decision, error) {
	declared := e.Commands[command.Name]
	if declared == nil {
		return nil, fmt.Errorf("command %s is not declared", command.Name)
	}
	facts, err := declared.Decode(command.GetPayload().GetData())
	if err != nil {
		return nil, fmt.Errorf("command %s: %w", command.Name, err)
	}
	if command.Name == "Pay" && len(e.state) == 0 {
		rejection := &gestav1.Rejection{Code: "unregistered", Message: "the customer is not registered"}
		return &gestav1.Decision{Outcome: &gestav1.Decision_Rejection{Rejection: rejection}}, nil
	}
	event := &gestav1.Event{Type: EventOf[command.Name]}
	event.SchemaVersion = uint32(e.Events[event.Type].Emitted)
	event.Data, err = e.Events[event.Type].emitted().Encode(facts)
	if err != nil {
		return nil, err
	}
	if err := e.apply(event); err != nil {
		return nil, err
	}
	e.revision++
	acceptance := &gestav1.Acceptance{Events: []*gestav1.Event{event}}
	isSnapshotDue := e.task.StateAt > 0 && e.revision >= e.task.StateAt
	if isSnapshotDue || command.ReturnState || e.task.EveryState {
		acceptance.State = e.snapshot()
	}
	return &gestav1.Decision{Outcome: &gestav1.Decision_Acceptance{Acceptance: acceptance}}, nil
}

func (e *entity) snapshot() *gestav1.EntityState {
	data, err := e.State.Encode(e.state)
	if err != nil {
		panic(err) // Fold stores only values that fit, and no field of a state needs a value
	}
	return &gestav1.EntityState{Type: e.task.Kind, Version: e.StateVersion, Data: data, Revision: e.revision}
}
