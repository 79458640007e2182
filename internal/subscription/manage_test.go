package subscription

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// declared is what a test declares, and changes.
type declared struct {
	mu      sync.Mutex
	all     []resource.Resource
	changed chan struct{}
}

func (d *declared) list(string) ([]resource.Resource, uint64, <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return append([]resource.Resource(nil), d.all...), 1, d.changed
}

func (d *declared) set(all ...resource.Resource) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.all = all; d.changed != nil {
		close(d.changed)
	}
	d.changed = make(chan struct{})
}

func hook(name string, change uint64, paused bool, spec string) resource.Resource {
	return resource.Resource{Kind: "subscription", Name: name, ID: name + "_1", Paused: paused,
		Versions: []resource.Version{{Change: change, Spec: json.RawMessage(spec)}}}
}

const mails = `{"topic":"orders","to":{"http":{"url":"http://mail.example"}}}`

// lead runs subscriptions on a log in memory.
func lead(t *testing.T, d *declared, log *memLog, sink Sink) *Subscriptions {
	return leadTo(t, d, log, Receiver{Sink: sink})
}

func leadTo(t *testing.T, d *declared, log *memLog, to Receiver) *Subscriptions {
	open := func(*resource.Subscription) (Receiver, error) { return to, nil }
	m := NewSubscriptions(Options{
		Declared: d.list, Logger: slog.New(slog.DiscardHandler),
		Factories: map[string]Factory{"http": open, "postgres": open},
		Shard: func(uint32) (uint64, bool) {
			_, end, _ := log.Head(context.Background(), nil, nil)
			return end.Offset, false
		},
	})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); m.Lead(ctx, 1, log) }()
	t.Cleanup(func() { cancel(); <-done })
	return m
}

func upTo(offset uint64) position.List { return position.List{{Shard: 1, Offset: offset}} }

// TestOnePoisonedStream holds the whole way of an event that is refused: its stream is parked, the others go on;
// waiting says so; after the cause is mended a replay brings everything, in order.
func TestOnePoisonedStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, sink := &declared{}, newMemLog(), &pickySink{refuses: "bad"}
		d.set(hook("mails", 1, false, mails))
		m := lead(t, d, log, sink)
		log.append("orders", "bad", "Paid", 3)
		log.append("orders", "good", "Paid", 3)
		for range 10 {
			<-time.After(20 * time.Second)
			synctest.Wait()
			log.append("orders", "good", "Paid", 1)
		}
		if err := m.Wait(t.Context(), "mails", upTo(5)); errs.CodeOf(err) != errs.Rejected {
			t.Fatal(err)
		}
		lanes, err := m.Lanes(t.Context(), "mails")
		if err != nil || len(lanes[0].Held) != 1 || lanes[0].Lag() != 0 || sink.count("good") != 13 {
			t.Fatalf("%+v %v, good %d", lanes, err, sink.count("good"))
		}
		sink.accept()
		if err := m.Replay(t.Context(), "mails", Place{}); err != nil {
			t.Fatal(err)
		}
		if err := m.Wait(t.Context(), "mails", upTo(16)); err != nil || sink.count("bad") != 3 {
			t.Fatalf("%v, bad %d", err, sink.count("bad"))
		}
	})
}

// TestOneStreamAlone holds that nothing is parked where no other stream can show whose fault it is, and that the
// event is named and can be skipped.
func TestOneStreamAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, sink := &declared{}, newMemLog(), &pickySink{refuses: "bad"}
		d.set(hook("mails", 1, false, mails))
		m := lead(t, d, log, sink)
		log.append("orders", "bad", "Paid", 2)
		<-time.After(time.Hour)
		synctest.Wait()
		lanes, _ := m.Lanes(t.Context(), "mails")
		if s := lanes[0]; len(s.Held) != 1 || s.Held[0].Parked() || !strings.Contains(s.Reason, "revision 1 of orders/bad") {
			t.Fatalf("%+v", s)
		}
		log.append("orders", "good", "Paid", 1)
		<-time.After(15 * time.Second)
		synctest.Wait()
		if lanes, _ = m.Lanes(t.Context(), "mails"); !lanes[0].Held[0].Parked() {
			t.Fatalf("another stream has passed, and nothing is parked: %+v", lanes[0])
		}
		at := Place{Topic: "orders", Key: "bad"}
		if err := m.Skip(t.Context(), "mails", at, 2); errs.CodeOf(err) != errs.Conflict {
			t.Fatalf("revision 2 does not fail, and was skipped: %v", err)
		}
		sink.accept()
		if err := m.Skip(t.Context(), "mails", at, 1); err != nil {
			t.Fatal(err)
		}
		if err := m.Wait(t.Context(), "mails", upTo(3)); err != nil || sink.count("bad") != 1 {
			t.Fatalf("%v, bad %d", err, sink.count("bad"))
		}
	})
}

// TestReceiverAway holds that hours without a receiver, or with a wrong token, park nothing.
func TestReceiverAway(t *testing.T) {
	for _, f := range []*Failure{{Fault: FaultReceiver, Code: "401"}, {Code: "500"}} {
		synctest.Test(t, func(t *testing.T) {
			d, log, sink := &declared{}, newMemLog(), &pickySink{refuses: "*", with: f}
			d.set(hook("mails", 1, false, mails))
			m := lead(t, d, log, sink)
			for i := range 40 {
				log.append("orders", fmt.Sprint(i%5), "Paid", 1)
			}
			<-time.After(3 * time.Hour)
			synctest.Wait()
			if lanes, _ := m.Lanes(t.Context(), "mails"); lanes[0].Counts.Parked != 0 || lanes[0].State != Retrying {
				t.Fatalf("%+v", lanes[0])
			}
			if tries := sink.tried(); tries > 3*3600/20 {
				t.Errorf("it was tried %d times in three hours", tries)
			}
			sink.accept()
			if err := m.Wait(t.Context(), "mails", upTo(40)); err != nil || sink.total() != 40 {
				t.Fatalf("%v %d", err, sink.total())
			}
		})
	}
}

// TestDeclaredAgain holds that a pause lets nothing out, and that what is declared anew goes on where it was.
func TestDeclaredAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, sink := &declared{}, newMemLog(), &pickySink{}
		d.set(hook("mails", 1, false, mails))
		lead(t, d, log, sink)
		log.append("orders", "a", "Paid", 10)
		synctest.Wait()
		d.set(hook("mails", 1, true, mails))
		synctest.Wait()
		log.append("orders", "a", "Paid", 10)
		<-time.After(time.Hour)
		synctest.Wait()
		if sink.total() != 10 {
			t.Fatalf("%d events went out", sink.total())
		}
		d.set(hook("mails", 2, false, mails))
		synctest.Wait()
		if sink.total() != 20 {
			t.Fatalf("%d events went out", sink.total())
		}
	})
}

// pickySink refuses the events of one key; * is every key.
type pickySink struct {
	mu      sync.Mutex
	refuses string
	with    *Failure
	got     map[string]int
	tries   int
}

func (p *pickySink) Deliver(_ context.Context, events []Event) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tries++
	for _, e := range events {
		if key := string(e.View.Key); p.refuses == "*" || key == p.refuses {
			if p.with != nil {
				return p.with
			}
			return &Failure{Code: "500"}
		}
	}
	for _, e := range events {
		if p.got == nil {
			p.got = map[string]int{}
		}
		p.got[string(e.View.Key)]++
	}
	return nil
}

func (p *pickySink) tried() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.tries
}

func (p *pickySink) Close() {}

func (p *pickySink) accept() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.refuses = ""
}

func (p *pickySink) count(key string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.got[key]
}

func (p *pickySink) total() (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, of := range p.got {
		n += of
	}
	return n
}

// TestLaterInOrder holds that an event which is to come again later does so where nothing may overtake it, too.
func TestLaterInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, sink := &declared{}, newMemLog(), &pickySink{refuses: "*", with: &Failure{Fault: FaultEvent, RetryAfter: time.Hour}}
		d.set(hook("mails", 1, false, strings.Replace(mails, "{", `{"order":"strict",`, 1)))
		lead(t, d, log, sink)
		log.append("orders", "a", "Paid", 1)
		<-time.After(90 * time.Minute)
		if n := sink.tried(); n != 2 {
			t.Errorf("it was tried %d times in 90 minutes", n)
		}
	})
}
