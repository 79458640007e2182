package client

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
)

// memoryLink is the server's side of an attachment.
type memoryLink struct {
	ctx     context.Context
	end     context.CancelFunc
	frames  chan handling.Frame
	results chan *handling.Result
	drained atomic.Bool
}

func (l *memoryLink) Receive(f *handling.Frame) error {
	select {
	case *f = <-l.frames:
		return nil
	case <-l.ctx.Done():
		return io.EOF
	}
}

func (l *memoryLink) Results(results []*handling.Result, _ int) {
	for _, r := range results {
		l.results <- r
	}
}

func (l *memoryLink) Drain(string)  { l.drained.Store(true) }
func (l *memoryLink) Detach(string) { l.end() }

// add has n added to a counter in session 1, which is new unless revision is set.
func (l *memoryLink) add(key string, revision uint64, n int) *handling.Result {
	command := &handling.Command{Name: "Add", Payload: &handling.Payload{Data: fmt.Appendf(nil, `{"N":%d}`, n)}}
	task := &handling.Task{ID: 1, Kind: "counter", Key: key, Session: 1, Revision: revision, Base: handling.Cold}
	task.Commands = []*handling.Command{command}
	if revision > 0 {
		task.Base = handling.Hot
	}
	l.frames <- handling.Frame{Tasks: []*handling.Task{task}}
	return <-l.results
}

func (l *memoryLink) invite(node string) {
	l.frames <- handling.Frame{Invitations: []handling.Invitation{{NodeID: node}}}
	synctest.Wait()
}

// invitedService is a service with two attachments. The node "refuses" accepts none.
type invitedService struct {
	primary, secondary *memoryLink
	opened             chan *memoryLink
	stop               func()
}

func serveInvited(t *testing.T, s Service) *invitedService {
	s = s.withDefaults()
	hello, err := s.hello()
	if err != nil {
		t.Fatal(err)
	}
	v := &invitedService{opened: make(chan *memoryLink, 8)}
	open := func(invitation handling.Invitation) connectFunc {
		return func(ctx context.Context) (handlerConn, *gestav1.Welcome, string, error) {
			if invitation.NodeID == "refuses" {
				return nil, nil, "", &Error{Code: CodeForbidden}
			}
			l := &memoryLink{frames: make(chan handling.Frame), results: make(chan *handling.Result, 8)}
			l.ctx, l.end = context.WithCancel(ctx)
			v.opened <- l
			return localConn{l}, &gestav1.Welcome{}, "", nil
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	var served sync.WaitGroup
	served.Go(func() {
		connect := connector{primary: open(handling.Invitation{}), secondary: open}
		if err := s.attach(ctx, context.Background(), hello, connect); err != nil {
			t.Error(err)
		}
	})
	v.stop = func() {
		cancel()
		served.Wait()
	}
	t.Cleanup(v.stop)
	v.primary = <-v.opened
	v.primary.invite("b")
	v.secondary = <-v.opened
	return v
}

func TestSecondaryLifecycle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log lockedText
		var attached atomic.Int32
		v := serveInvited(t, Service{
			Kinds: []Kind{counterKind(nil)}, Logger: slog.New(slog.NewTextHandler(&log, nil)),
			OnAttach: func(string) { attached.Add(1) },
		})
		v.primary.invite("b")
		v.primary.invite("refuses")
		v.secondary.end()
		time.Sleep(time.Minute)
		if len(v.opened) != 0 || attached.Load() != 1 || strings.Count(log.String(), "\n") != 1 {
			t.Fatalf("%d further attachments, %d calls of OnAttach, and the log\n%s", len(v.opened), attached.Load(), &log)
		}

		v.primary.invite("b")
		orphan := <-v.opened
		v.primary.end()
		primary := <-v.opened
		primary.invite("b")
		secondary := <-v.opened
		if !orphan.drained.Load() || secondary.drained.Load() {
			t.Error("the end of a primary must drain exactly its own secondaries")
		}
		v.stop()
		for _, l := range []*memoryLink{orphan, primary, secondary} {
			if !l.drained.Load() || l.ctx.Err() == nil {
				t.Error("the service has stopped before an attachment was drained")
			}
		}
	})
}

func TestAttachmentsShareOnlyTheCacheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const capacity = 8
		v := serveInvited(t, Service{Kinds: []Kind{counterKind(nil)}, CacheBytes: capacity * copyOverhead})
		v.primary.add("a", 0, 10)
		v.secondary.add("a", 0, 20)
		for want, l := range map[string]*memoryLink{"11": v.primary, "21": v.secondary} {
			if r := l.add("a", 1, 1); r.Missing || string(r.Decisions[0].Reply.Data) != want {
				t.Errorf("got %+v, want the reply %s", r, want)
			}
		}
		for key := range 3 * capacity {
			v.secondary.add(fmt.Sprint(key), 0, 1)
		}
		if !v.primary.add("a", 2, 1).Missing {
			t.Error("the secondary's entities have not displaced the primary's")
		}
	})
}

func TestAttachmentsShareConcurrency(t *testing.T) {
	for name, test := range map[string]struct {
		service     Service
		concurrency uint32
		duration    time.Duration // of a decision
		overlaps    bool
	}{
		"one worker":        {duration: watchdogInterval},
		"two workers":       {service: Service{Workers: 2}, duration: watchdogInterval, overlaps: true},
		"a stalled worker":  {duration: time.Second, overlaps: true},
		"credit":            {service: Service{Credit: 1}, duration: time.Second},
		"concurrency":       {concurrency: 1, duration: time.Second},
		"a task that hangs": {concurrency: 1, duration: 2 * defaultTaskTimeout, overlaps: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var running atomic.Int32
				var overlapped atomic.Bool
				kind := counterKind(nil)
				kind.Concurrency = test.concurrency
				kind.Decide = func(counter, add, *About) (Decision[added], error) {
					overlapped.CompareAndSwap(false, running.Add(1) > 1)
					time.Sleep(test.duration)
					running.Add(-1)
					return Decision[added]{}, nil
				}
				test.service.Kinds = []Kind{kind}
				v := serveInvited(t, test.service)
				var nodes sync.WaitGroup
				for _, l := range []*memoryLink{v.primary, v.secondary} {
					nodes.Go(func() {
						for range 5 {
							l.add("a", 0, 1)
						}
					})
				}
				nodes.Wait()
				if overlapped.Load() != test.overlaps {
					t.Errorf("decisions overlapped: %t", overlapped.Load())
				}
			})
		})
	}
}
