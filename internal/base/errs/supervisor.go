package errs

import (
	"context"
	"log/slog"
	"sync"
)

// Supervisor confines panics to one resource, such as a source or a subscription lane. The first panic cancels the
// resource's work and keeps it stopped until Resume is called. It is safe for concurrent use.
type Supervisor struct {
	log *slog.Logger

	mu      sync.Mutex
	cause   error         // the panic that stopped the resource; nil if it is not stopped
	resumed chan struct{} // closed by Resume
	current *attempt      // nil when no work is running
}

// attempt is one call of the supervised function.
type attempt struct {
	supervisor *Supervisor
	cancel     context.CancelFunc
}

type attemptKey struct{}

// NewSupervisor returns a Supervisor that logs panics to log.
func NewSupervisor(log *slog.Logger) *Supervisor { return &Supervisor{log: log} }

// Run calls work, and calls it again whenever the resource is resumed after a panic. It returns when ctx is done or
// work returns without a panic. Contain and Escalate find the Supervisor through the context that work receives.
func (s *Supervisor) Run(ctx context.Context, work func(context.Context)) {
	for ctx.Err() == nil {
		running, cancel := context.WithCancel(ctx)
		a := &attempt{s, cancel}
		if resumed := s.begin(a); resumed != nil {
			cancel()
			select {
			case <-resumed:
			case <-ctx.Done():
			}
			continue
		}
		a.run(context.WithValue(running, attemptKey{}, a), work)
		stopped := running.Err() != nil
		if cancel(); !stopped {
			return
		}
	}
}

// begin makes a the current attempt. If the resource is stopped, it returns the channel that Resume closes instead.
func (s *Supervisor) begin(a *attempt) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cause != nil {
		return s.resumed
	}
	s.current = a
	return nil
}

func (a *attempt) run(ctx context.Context, work func(context.Context)) {
	defer Contain(ctx)
	work(ctx)
}

// Stop stops the resource if err is a recovered panic, and reports whether it is one.
func (s *Supervisor) Stop(err error) bool {
	if AsPanic(err) == nil {
		return false
	}
	s.stop(err, nil)
	return true
}

// stop records a panic of the attempt from, or of a caller outside of Run if from is nil. A panic of an attempt that
// was already stopped, typically during its cleanup, is logged but does not undo a Resume.
func (s *Supervisor) stop(err error, from *attempt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cause != nil {
		return
	}
	LogPanic(s.log, err)
	if from != nil && from != s.current {
		return
	}
	s.cause, s.resumed = err, make(chan struct{})
	if s.current != nil {
		s.current.cancel()
		s.current = nil
	}
}

// Guard calls f on behalf of the resource from outside of Run. A panic stops the resource and is returned.
func (s *Supervisor) Guard(f func() error) error {
	err := Guard(f)
	s.Stop(err)
	return err
}

// Err returns the panic that stopped the resource, or nil if it is not stopped.
func (s *Supervisor) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cause
}

// Resume restarts the resource if a panic has stopped it.
func (s *Supervisor) Resume() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cause != nil {
		s.cause = nil
		close(s.resumed)
	}
}

// Contain recovers a panic and passes it to Escalate. It must be deferred directly, at the top of a goroutine:
//
//	defer errs.Contain(ctx)
func Contain(ctx context.Context) {
	if value := recover(); value != nil {
		Escalate(ctx, recovered(value))
	}
}

// Escalate stops the resource that ctx belongs to if err is a recovered panic, and reports whether it is one. If ctx
// belongs to no resource, the panic is only logged.
func Escalate(ctx context.Context, err error) bool {
	if AsPanic(err) == nil {
		return false
	}
	if a, ok := ctx.Value(attemptKey{}).(*attempt); ok {
		a.supervisor.stop(err, a)
	} else {
		LogPanic(slog.Default(), err)
	}
	return true
}
