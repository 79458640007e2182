package decide

import (
	"context"
	"log/slog"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/record"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/writehandler"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/errs"
)

// Attach lets a handler serve; the gateway does.
type Attach func(ctx context.Context, hello *gestav1.Hello, h entity.Handler) (*entity.Attached, *gestav1.Welcome, error)

const (
	// again is the pause before an attachment that was refused, or ended, is made once more.
	again = 200 * time.Millisecond
	// atOnce is how many entities may have a command in the write handler's hands, and how many commands it may be given.
	atOnce = 16_384
	// idle is for how long the state of an entity that nobody asks for stays in memory, if there is room.
	idle = 24 * time.Hour
	// slowest is the time after which the dispatcher gives a task up: a command's own time is over before, in all but
	// very long settings.
	slowest = 5 * time.Minute
)

// hello says what is served.
func hello() *gestav1.Hello {
	return &gestav1.Hello{
		Protocol: entity.Protocol, Service: chiefofstate.Topic, Credit: atOnce,
		Kinds: []*gestav1.EntityKind{{
			Name: chiefofstate.Topic, State: &gestav1.StateType{Name: record.StateType},
			Snapshots: &gestav1.SnapshotPolicy{Policy: &gestav1.SnapshotPolicy_Every{Every: 1}},
			Idle:      durationpb.New(idle), Timeout: durationpb.New(slowest), Concurrency: atOnce,
		}},
	}
}

// Serve keeps a write handler in the place of the kind's handler until ctx ends.
func Serve(ctx context.Context, h writehandler.Handler, of *chiefofstate.Settings, attach Attach, log *slog.Logger) {
	w := &of.WriteSide
	events, states := allowed(w.Validate, w.Events), allowed(w.Validate, w.States)
	for told := ""; ctx.Err() == nil; {
		s := &seat{handler: h, within: of.CommandTimeout, each: w.Timeout, events: events, states: states, log: log, attached: make(chan struct{}), ended: make(chan error, 1)}
		err := s.serve(ctx, attach)
		// What is unavailable is the node's matter: it stops, or has no leader yet.
		if err != nil && errs.CodeOf(err) != errs.Unavailable && err.Error() != told && ctx.Err() == nil {
			told = err.Error()
			log.Warn("failed to attach the write handler; retrying", "reason", err)
		}
		pause := time.NewTimer(again)
		select {
		case <-pause.C:
		case <-ctx.Done():
			pause.Stop()
		}
	}
}

// seat is one attachment.
type seat struct {
	handler        writehandler.Handler
	within         time.Duration // for a command, its wait included
	each           time.Duration // for a call of the write handler
	events, states names
	log            *slog.Logger

	ctx      context.Context  // of the attachment: the dispatcher has no other way to say that it ends
	out      *entity.Attached // set when attached is closed
	attached chan struct{}
	ended    chan error
	crew     crew
}

func (s *seat) serve(ctx context.Context, attach Attach) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.ctx, s.crew = ctx, crew{do: s.do, waiting: make(chan *entity.Task), left: ctx.Done()}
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
	s.crew.leave()
	out.Detach("handler detached")
	return err
}

// Stateless says that the states are kept for the write handler.
func (s *seat) Stateless() {}

// OneByOne says that a task has one command: the next is decided on what this one leads to.
func (s *seat) OneByOne() {}

// FoldsOnce says that the write handler is not asked about stored events.
func (s *seat) FoldsOnce() {}

// Send takes a frame; its tasks are done beside each other.
func (s *seat) Send(f entity.Frame) {
	for _, fault := range f.Faults {
		s.log.Error("server rejected a decision", "entity", fault.Key, "error", fault.Err)
	}
	for _, t := range f.Tasks {
		s.crew.begin(t)
	}
	if f.Drain != "" {
		s.End(errs.New(errs.Unavailable, "%s", f.Drain))
	}
}

// End ends the attachment.
func (s *seat) End(err error) {
	select {
	case s.ended <- err:
	default:
	}
}

// do answers a task. A part of a history asks for the next: what is stored before the newest state is of no use here.
func (s *seat) do(t *entity.Task) {
	select {
	case <-s.attached:
	case <-s.ctx.Done():
		return
	}
	if t.More {
		s.out.Sent()
		return
	}
	r := s.answer(t)
	if s.ctx.Err() != nil {
		return // the write handler may not have been heard out: the task goes to who takes the place next
	}
	r.TaskID = t.ID
	s.out.Results([]*entity.Result{r}, 1)
}
