package writehandler

import (
	"context"
	"log/slog"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/codec"
	"github.com/gesta-db/gesta/internal/entity"
)

// Attach registers a handler. The gateway provides the implementation.
type Attach func(ctx context.Context, hello *gestav1.Hello, h entity.Handler) (*entity.Attached, *gestav1.Welcome, error)

const (
	// attachRetryInterval is the delay before reattaching after an attachment fails or ends.
	attachRetryInterval = 200 * time.Millisecond
	// maxInFlight limits both the entities with a command in progress and the commands given to the handler.
	maxInFlight = 16_384
	// idleTimeout is how long an unused entity's state stays cached, memory permitting.
	idleTimeout = 24 * time.Hour
	// taskTimeout is how long the dispatcher waits for a task. The command timeout expires first unless it is
	// configured to be very long.
	taskTimeout = 5 * time.Minute
)

// hello returns the handshake that describes the entity kind.
func hello() *gestav1.Hello {
	return &gestav1.Hello{
		Protocol: entity.Protocol, Service: chiefofstate.Topic, Credit: maxInFlight,
		Kinds: []*gestav1.EntityKind{{
			Name: chiefofstate.Topic, State: &gestav1.StateType{Name: codec.StateType},
			Snapshots: &gestav1.SnapshotPolicy{Policy: &gestav1.SnapshotPolicy_Every{Every: 1}},
			Idle:      durationpb.New(idleTimeout), Timeout: durationpb.New(taskTimeout), Concurrency: maxInFlight,
		}},
	}
}

// Serve keeps h attached as the handler of the entity kind until ctx is done.
func Serve(ctx context.Context, h Client, settings *chiefofstate.Settings, attach Attach, log *slog.Logger) {
	w := &settings.WriteSide
	events, states := newAllowList(w.Validate, w.Events), newAllowList(w.Validate, w.States)
	for lastLogged := ""; ctx.Err() == nil; {
		s := &session{handler: h, commandTimeout: settings.CommandTimeout, callTimeout: w.Timeout, events: events, states: states, log: log, attached: make(chan struct{}), ended: make(chan error, 1)}
		err := s.serve(ctx, attach)
		// Unavailable is not logged: it means that the node is shutting down or has no leader yet.
		if err != nil && errs.CodeOf(err) != errs.Unavailable && err.Error() != lastLogged && ctx.Err() == nil {
			lastLogged = err.Error()
			log.Warn("failed to attach the write handler; retrying", "reason", err)
		}
		_ = retry.Sleep(ctx, attachRetryInterval) // the loop checks ctx
	}
}

// session is one attachment of the write handler. It implements entity.Handler.
type session struct {
	handler        Client
	commandTimeout time.Duration // for a whole command, including queueing
	callTimeout    time.Duration // for each call to the write handler
	events, states allowList
	log            *slog.Logger

	ctx      context.Context  // the attachment's lifetime; the dispatcher passes no context
	out      *entity.Attached // set before attached is closed
	attached chan struct{}
	ended    chan error
	pool     workerPool
}

func (s *session) serve(ctx context.Context, attach Attach) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.ctx, s.pool = ctx, workerPool{do: s.do, tasks: make(chan *entity.Task), done: ctx.Done()}
	out, _, err := attach(ctx, hello(), s)
	if err != nil {
		return err
	}
	s.out = out
	close(s.attached)
	select {
	case err = <-s.ended:
	case <-ctx.Done():
		err = ctx.Err()
	}
	cancel()
	s.pool.close()
	out.Detach("handler detached")
	return err
}

// Stateless indicates that the server stores states on behalf of the write handler.
func (s *session) Stateless() {}

// SingleCommand indicates that each task has one command, so that the next command sees its result.
func (s *session) SingleCommand() {}

// FoldsOnce indicates that stored events are never replayed to the write handler.
func (s *session) FoldsOnce() {}

// Send starts the tasks of a frame, which run concurrently.
func (s *session) Send(f entity.Frame) {
	for _, fault := range f.Faults {
		s.log.Error("server rejected a decision", "entity", fault.Key, "error", entity.FaultSummary(fault.Err))
	}
	for _, t := range f.Tasks {
		s.pool.submit(t)
	}
	if f.Drain != "" {
		s.End(errs.New(errs.Unavailable, "%s", f.Drain))
	}
}

// End terminates the attachment.
func (s *session) End(err error) {
	select {
	case s.ended <- err:
	default:
	}
}

// do executes a task and reports its result. A partial history is only acknowledged, to request the next part, because
// only the latest state is needed.
func (s *session) do(t *entity.Task) {
	select {
	case <-s.attached:
	case <-s.ctx.Done():
		return
	}
	if t.More {
		s.out.Sent()
		return
	}
	r := s.runTask(t)
	if s.ctx.Err() != nil {
		return // the call may have been interrupted; the task is redelivered to the next attachment
	}
	r.TaskID = t.ID
	s.out.Results([]*entity.Result{r}, 1)
}
