package candidate

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

var (
	errDetached = errors.New("the candidate disconnected")
	errTimeout  = errors.New("the candidate did not respond")
)

// attachment is one Attach stream. Its users keep the number of tasks in flight within the handler's initial credit.
type attachment struct {
	hello   *gestav1.Hello
	timeout time.Duration
	tasks   chan *gestav1.Task // unbuffered, so that a history is loaded only as fast as the handler reads it
	results sync.Map           // task ID → chan *gestav1.Result
	ended   chan struct{}
}

func newAttachment(hello *gestav1.Hello, timeout time.Duration) *attachment {
	return &attachment{hello: hello, timeout: timeout, tasks: make(chan *gestav1.Task), ended: make(chan struct{})}
}

func (a *attachment) serves(kind string) bool {
	return slices.ContainsFunc(a.hello.Kinds, func(k *gestav1.EntityKind) bool { return k.Name == kind })
}

func (a *attachment) hasEnded() bool {
	select {
	case <-a.ended:
		return true
	default:
		return false
	}
}

// serve sends tasks until the stream ends.
func (a *attachment) serve(stream gestav1.Runtime_AttachServer) error {
	go a.receive(stream)
	for {
		select {
		case t := <-a.tasks:
			if err := stream.Send(&gestav1.ServerFrame{Tasks: []*gestav1.Task{t}}); err != nil {
				return err
			}
		case <-a.ended:
			return nil
		}
	}
}

// receive delivers results until the stream ends or the handler asks to leave.
func (a *attachment) receive(stream gestav1.Runtime_AttachServer) {
	defer close(a.ended)
	for {
		f, err := stream.Recv()
		if err != nil {
			return
		}
		for _, r := range f.Results {
			waiting, ok := a.results.LoadAndDelete(r.TaskId)
			if ok {
				waiting.(chan *gestav1.Result) <- r
			}
		}
		if f.Drain != nil || f.Goodbye != nil {
			return
		}
	}
}

// fold sends the parts of a task under the given ID, and waits for its result.
func (a *attachment) fold(ctx context.Context, id uint64, parts iter.Seq2[*gestav1.Task, error]) (*gestav1.Result, error) {
	result := make(chan *gestav1.Result, 1)
	a.results.Store(id, result)
	defer a.results.Delete(id)
	for part, err := range parts {
		if err != nil {
			_ = a.send(ctx, &gestav1.Task{Id: id}) // an empty last part makes the handler release the earlier ones
			return nil, err
		}
		t := &gestav1.Task{Id: id, Events: part.Events, More: part.More, WantState: part.WantState}
		if part.Base == gestav1.TaskBase_TASK_BASE_COLD {
			t.Kind, t.Key = part.Kind, part.Key
			t.Base, t.Carried = part.Base, part.Carried
			t.Revision = part.Revision
		}
		if err := a.send(ctx, t); err != nil {
			return nil, err
		}
	}
	select {
	case r := <-result:
		return r, nil
	case <-a.ended:
		return nil, errDetached
	case <-time.After(a.timeout):
		return nil, errTimeout
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (a *attachment) send(ctx context.Context, t *gestav1.Task) error {
	select {
	case a.tasks <- t:
		return nil
	case <-a.ended:
		return errDetached
	case <-time.After(a.timeout):
		return errTimeout
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
