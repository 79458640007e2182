package integration

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/test/testcluster"
)

// rawBuild is a build of the kind post that speaks the handler protocol without an SDK. Its name is its state version,
// its reply and the data of its events. Build 2 adds the field private, and the command Archive with the event Archived.
type rawBuild struct {
	version uint32
	kind    *gestav1.EntityKind
	crashes atomic.Int32
}

func newRawBuild(version uint32) *rawBuild {
	kind := &gestav1.EntityKind{
		Name: "post", State: &gestav1.StateType{Name: "post", Version: version}, Sends: []string{"post"},
		Commands: []*gestav1.CommandType{
			{Name: "Publish", Fields: &gestav1.CommandFields{Paths: []string{"title", "private"}[:version]}},
			{Name: "Schedule"}, {Name: "Resize"},
		},
		Events: []*gestav1.EventType{{Name: "Published"}},
	}
	if version == 2 {
		kind.State.Reads = []uint32{1}
		kind.Commands = append(kind.Commands, &gestav1.CommandType{Name: "Archive"})
		kind.Events = append(kind.Events, &gestav1.EventType{Name: "Archived"})
	}
	return &rawBuild{version: version, kind: kind}
}

// attach starts a process, and returns a function that stops it gracefully.
func (b *rawBuild) attach(t *testing.T, n *testcluster.Node) (stop func()) {
	t.Helper()
	stop, err := b.tryAttach(t, n)
	noError(t, err)
	return stop
}

func (b *rawBuild) tryAttach(t *testing.T, n *testcluster.Node) (stop func(), err error) {
	t.Helper()
	ctx, disconnect := context.WithCancel(t.Context())
	t.Cleanup(disconnect)
	stream, err := gestav1.NewRuntimeClient(testcluster.DialGRPC(t, n.Addr())).Attach(ctx)
	noError(t, err)
	hello := &gestav1.Hello{Service: "blog", Build: fmt.Sprint(b.version), Protocol: 1, Kinds: []*gestav1.EntityKind{b.kind}}
	noError(t, stream.Send(&gestav1.HandlerFrame{Hello: hello}))
	if _, err := stream.Recv(); err != nil {
		return nil, err
	}
	outgoing := make(chan *gestav1.HandlerFrame, 1024)
	go func() {
		for ctx.Err() == nil {
			select {
			case frame := <-outgoing:
				_ = stream.Send(frame) // Recv reports a failure
			case <-ctx.Done():
			}
		}
	}()
	go func() {
		defer disconnect()
		for frame, err := stream.Recv(); err == nil; frame, err = stream.Recv() {
			for _, task := range frame.Tasks {
				if b.version == 1 && len(task.Commands) > 0 && task.Commands[0].Name == "Resize" {
					b.crashes.Add(1)
					return
				}
				outgoing <- &gestav1.HandlerFrame{Results: []*gestav1.Result{b.result(task)}, Credit: uint32(max(1, len(task.Commands)))}
			}
		}
	}()
	return func() {
		outgoing <- &gestav1.HandlerFrame{Goodbye: &gestav1.Goodbye{}}
		<-ctx.Done()
	}, nil
}

// result accepts each command with one event. Schedule passes its data to Publish, in an action and in a timer.
func (b *rawBuild) result(task *gestav1.Task) *gestav1.Result {
	name := fmt.Append(nil, b.version)
	state := &gestav1.EntityState{Type: "post", Version: b.version, ContentType: "application/json", Data: name}
	r := &gestav1.Result{TaskId: task.Id, Kept: task.Session != 0, Revision: task.Revision + uint64(len(task.Commands))}
	if task.WantState {
		r.State = state
	}
	for _, c := range task.Commands {
		accepted := &gestav1.Acceptance{Events: []*gestav1.Event{{Type: "Published", Data: name}}, Reply: &gestav1.Payload{Data: name}}
		if c.ReturnState {
			accepted.State = state
		}
		switch c.Name {
		case "Archive":
			accepted.Events[0].Type = "Archived"
		case "Schedule":
			for action, at := range map[string]uint64{"action": 0, "timer": c.ReceivedUnixNanos + 1e9} {
				send := &gestav1.SendCommand{Kind: "post", Key: task.Key + action, Command: "Publish", Payload: c.Payload, AtUnixNanos: at}
				accepted.Actions = append(accepted.Actions, &gestav1.Action{Name: action, What: &gestav1.Action_Send{Send: send}})
			}
		}
		r.Decisions = append(r.Decisions, &gestav1.Decision{Outcome: &gestav1.Decision_Acceptance{Acceptance: accepted}})
	}
	return r
}
