package entity

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

// crashFleet simulates single-threaded handler processes, their supervisor and callers, in virtual time. Healthy and poison
// commands have the same name.
type crashFleet struct {
	*harness
	random    *rand.Rand
	decide    time.Duration // the longest time that a healthy command takes
	fuse      time.Duration // the time until a poison command crashes its process
	processes []*fleetProcess
	callers   []*fleetCaller
	due       []fleetEvent
	killed    int // processes that poison commands have crashed
	losses    int // processes that were stopped with a task in flight
}

type fleetProcess struct {
	*Attachment
	queue   []*Task
	doneAt  time.Time // when queue[0] is finished
	stopped bool      // the node may not have noticed yet
}

// fleetCaller sends the same command to its entity again and again.
type fleetCaller struct {
	key, data           string
	pause               time.Duration
	call                *Call
	next                time.Time
	served, quarantined int
}

type fleetEvent struct {
	at time.Time
	do func()
}

const (
	fleetStep  = 10 * time.Millisecond
	fleetSeeds = 24
)

// newFleet returns a fleet with that many callers of healthy commands.
func newFleet(t *testing.T, seed uint64, callers int) *crashFleet {
	f := &crashFleet{harness: newHarness(t, &gestav1.EntityKind{}), random: rand.New(rand.NewPCG(seed, 0))}
	f.processes = []*fleetProcess{{Attachment: f.att}}
	for range 2 + f.random.IntN(5) {
		f.start()
	}
	f.decide = f.upTo(time.Second / time.Duration(max(callers/2, 1)))
	for i := range callers {
		f.callers = append(f.callers, &fleetCaller{key: fmt.Sprint(i), pause: f.upTo(time.Second)})
	}
	return f
}

func (f *crashFleet) upTo(d time.Duration) time.Duration {
	return time.Duration(f.random.Int64N(int64(d) + 1))
}

func (f *crashFleet) after(d time.Duration, do func()) {
	f.due = append(f.due, fleetEvent{f.now.Add(d), do})
}

func (f *crashFleet) start() {
	f.processes = append(f.processes, &fleetProcess{Attachment: f.attach(&gestav1.EntityKind{})})
}

// stop ends a process, which the node notices after a delay. The supervisor replaces it.
func (f *crashFleet) stop(p *fleetProcess, noticed time.Duration) {
	if p.stopped {
		return
	}
	if p.stopped = true; len(p.queue) > 0 {
		f.losses++
	}
	f.after(noticed, func() { f.core.Lost(p.Attachment, "stopped") })
	f.after(noticed%time.Second+f.upTo(2*time.Second), f.start)
}

// run advances the time.
func (f *crashFleet) run(d time.Duration) {
	for end := f.now.Add(d); f.now.Before(end); {
		if f.now = f.now.Add(fleetStep); f.now.UnixNano()%int64(TickInterval) == 0 {
			f.wait(0)
		}
		f.core.At(f.now)
		for i := 0; i < len(f.due); i++ {
			if e := f.due[i]; !f.now.Before(e.at) {
				f.due = slices.Delete(f.due, i, i+1)
				i--
				e.do()
			}
		}
		for _, c := range f.callers {
			f.call(c)
		}
		f.settle()
		f.processes = slices.DeleteFunc(f.processes, func(p *fleetProcess) bool { return p.detached })
		for _, t := range f.tasks {
			if i := slices.IndexFunc(f.processes, func(p *fleetProcess) bool { return p.Attachment == f.handlerByTask[t.ID] }); i >= 0 {
				f.processes[i].queue = append(f.processes[i].queue, t)
			}
		}
		f.tasks, f.evicts = nil, nil
		clear(f.handlerByTask)
		for _, p := range f.processes {
			f.work(p)
		}
	}
}

// call checks a caller's last outcome, and sends its next command. Every outcome is an error, because the handler
// rejects all commands.
func (f *crashFleet) call(c *fleetCaller) {
	if c.call != nil && c.call.Err != nil {
		switch e := errs.As(c.call.Err); {
		case e.Code == errs.Rejected:
			c.served++
		case e.Code == errs.Internal, strings.Contains(e.Message, "crashed or hung"):
			if c.quarantined++; c.data == "" {
				f.Fatalf("a healthy command is quarantined: %v", e)
			}
		}
		c.call, c.next = nil, f.now.Add(c.pause)
	}
	if c.call == nil && !f.now.Before(c.next) {
		c.call = &Call{
			Request:  Request{Kind: "k", Key: c.key, Command: "C", Payload: event.Payload{Data: []byte(c.data)}},
			Received: f.now, Deadline: f.now.Add(20 * time.Second),
		}
		f.core.Execute(c.call)
	}
}

// work lets a process execute its tasks in order.
func (f *crashFleet) work(p *fleetProcess) {
	for !p.stopped && len(p.queue) > 0 {
		t := p.queue[0]
		poisoned := slices.ContainsFunc(t.Commands, func(c *Command) bool { return c.Payload != nil && len(c.Payload.Data) > 0 })
		if p.doneAt.IsZero() {
			if p.doneAt = f.now.Add(f.upTo(f.decide) * time.Duration(len(t.Commands))); poisoned {
				p.doneAt = f.now.Add(f.fuse)
			}
		}
		switch {
		case f.now.Before(p.doneAt):
			return
		case poisoned:
			f.killed++
			f.stop(p, f.upTo(20*time.Millisecond))
			return
		}
		p.queue, p.doneAt = p.queue[1:], time.Time{}
		f.core.Result(p.Attachment, &Result{TaskID: t.ID, Kept: true, Decisions: slices.Repeat([]Decision{{Verdict: Rejected, Code: "no"}}, len(t.Commands))})
		f.core.Grant(p.Attachment, max(len(t.Commands), 1))
	}
}

// disrupt stops three or more processes, up to all, for reasons that no command has caused.
func (f *crashFleet) disrupt() {
	var interval, noticed time.Duration
	switch f.random.IntN(4) {
	case 0: // a signal to all of them, or a host that fails
		noticed = 200 * time.Millisecond
	case 1: // a script that kills one after another
		interval = f.upTo(200 * time.Millisecond)
	case 2: // a rollout without a graceful shutdown
		interval = f.upTo(3 * time.Second)
	case 3: // a lost network
		noticed = 40 * time.Second
	}
	n := len(f.processes)
	for i, p := range f.processes[:min(n, 3+f.random.IntN(n+1))] {
		f.after(time.Duration(i)*interval, func() { f.stop(p, f.upTo(noticed)) })
	}
}

// expectServed checks that every healthy caller is served within a period.
func (f *crashFleet) expectServed(within time.Duration) {
	for _, c := range f.callers {
		c.served = 0
	}
	waiting := func(c *fleetCaller) bool { return c.data == "" && c.served == 0 }
	for end := f.now.Add(within); slices.ContainsFunc(f.callers, waiting); f.run(TickInterval) {
		if f.now.After(end) {
			f.Fatalf("a healthy command was not executed within %v", within)
		}
	}
}

func eachFleetSeed(t *testing.T, run func(t *testing.T, seed uint64)) {
	for seed := range uint64(testkit.Seeds(fleetSeeds)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { run(t, seed) })
	}
}

// Processes that stop for unrelated reasons quarantine no command, entity or command name.
func TestSimulationOfUnrelatedStops(t *testing.T) {
	losses := 0
	eachFleetSeed(t, func(t *testing.T, seed uint64) {
		f := newFleet(t, seed, []int{2, 8, 30}[seed%3])
		for range 4 {
			f.run(f.upTo(15 * time.Second))
			f.disrupt()
			f.run(f.upTo(20 * time.Second))
		}
		f.run(time.Minute)
		f.expectServed(10 * time.Second)
		losses += f.losses
	})
	if losses < testkit.Seeds(fleetSeeds)/2 {
		t.Errorf("only %d processes were stopped during a task", losses)
	}
}

// A poison command is quarantined after a few crashes, and the healthy commands that were lost with it are not. Other
// crashes delay the quarantine, but the damage stays bounded.
func TestSimulationOfPoisonCommands(t *testing.T) {
	eachFleetSeed(t, func(t *testing.T, seed uint64) {
		f := newFleet(t, seed, []int{0, 8, 30}[seed%3])
		f.fuse = []time.Duration{0, time.Second}[f.random.IntN(2)]
		f.run(time.Second)
		poisons, limit := []*fleetCaller{{key: "0", data: "poison"}}, 4
		switch f.random.IntN(3) {
		case 1:
			f.disrupt()
			limit = 7
		case 2:
			poisons, limit = append(poisons, &fleetCaller{key: "1", data: "poison"}), 14
		}
		for _, c := range poisons {
			c.pause = time.Second
		}
		f.callers = append(f.callers, poisons...)
		f.run(100 * time.Second)
		if f.killed > limit || limit == 4 && poisons[0].quarantined == 0 {
			t.Errorf("%d poison commands crashed %d processes, and the first was quarantined %d times", len(poisons), f.killed, poisons[0].quarantined)
		}
		f.expectServed(20 * time.Second)
	})
}

// Poison commands that are retried in turn do not keep delaying a rarely used command of their name or entity.
func TestRetriedPoisonsDoNotStarveOthers(t *testing.T) {
	for _, keys := range [][3]string{{"a", "b", "c"}, {"a", "a", "a"}} {
		f := newFleet(t, 0, 0)
		f.callers = []*fleetCaller{{key: keys[0], data: "poison", pause: time.Second}, {key: keys[1], data: "venom", pause: time.Second}}
		f.run(10 * time.Minute)
		if f.killed > 14 {
			t.Errorf("with keys %v, %d processes crashed", keys, f.killed)
		}
		f.callers = append(f.callers, &fleetCaller{key: keys[2]})
		f.expectServed(20 * time.Second)
	}
}
