package client

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// Pipelined appends with consecutive expected revisions all succeed despite transient failures.
func TestPipelinedExpectationsSurviveFailures(t *testing.T) {
	for name, a := range map[string]action{
		"busy": {reject: "busy"}, "unknown": {reject: "unknown_outcome"}, "broken before": {hang: true, skip: true}, "broken after": {hang: true},
	} {
		f := newFake(t)
		f.script = func(n int, _ *gestav1.AppendCall) action {
			if n == 3 || n == 20 || n == 21 {
				return a
			}
			return action{}
		}
		c := newClient(t, Options{}, f)
		var ps []*Pending
		var want []string
		for i := range 50 {
			want = append(want, strconv.Itoa(i))
			ps = append(ps, c.Start(t.Context(), []Append{{Topic: "t", Expect: Revision(uint64(i)), Events: oneEvent(want[i])}}))
		}
		for i, p := range ps {
			if res, err := p.Wait(t.Context()); err != nil || res.Streams[0].LastRevision != uint64(i+1) {
				t.Errorf("%s: append %d: %+v %v", name, i, res, err)
			}
		}
		if got := f.stream("t/"); !slices.Equal(got, want) {
			t.Errorf("%s: the stream is %v", name, got)
		}
		if l := c.appends.defaultLane; len(l.queues) != 0 || len(l.pendings) != 0 || l.live != 0 || l.inFlightBytes != 0 {
			t.Errorf("%s: left over: %d lines, %d pendings, %d calls, %d bytes", name, len(l.queues), len(l.pendings), l.live, l.inFlightBytes)
		}
	}
}

// Started commits reuse the buffers of completed ones, never those of commits that may still be resent.
func TestStartedCommitsKeepTheirPayloads(t *testing.T) {
	f := newFake(t)
	f.script = func(n int, _ *gestav1.AppendCall) action {
		if n%7 == 3 && n < 30 {
			return action{reject: "busy"}
		}
		return action{}
	}
	c := newClient(t, Options{}, f)
	payload := func(i int) []byte { return slices.Repeat([]byte{byte(i)}, (1+i%3)*maxPooledRequest) }
	const commits, inFlight = 40, 4
	var ps []*Pending
	for i := range commits + inFlight {
		if i >= inFlight {
			if _, err := ps[i-inFlight].Wait(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if i < commits {
			ps = append(ps, c.Start(t.Context(), []Append{{Topic: "t", Key: strconv.Itoa(i), Events: []Event{{Type: "T", Data: payload(i)}}}}))
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, e := range f.log {
		if i, _ := strconv.Atoi(e.GetKey()); !slices.Equal(e.GetEvent().GetData(), payload(i)) {
			t.Errorf("commit %d has another payload", i)
		}
	}
	if len(f.heads) != commits || len(f.log) != commits {
		t.Errorf("%d events in %d streams, want %d", len(f.log), len(f.heads), commits)
	}
}

// When a connection breaks, queued calls do not overtake those in flight, and all are written in order.
func TestQueuedAppendsDoNotOvertake(t *testing.T) {
	for _, skip := range []bool{false, true} {
		f := newFake(t)
		f.script = func(n int, _ *gestav1.AppendCall) action { return action{hang: n == 5, skip: skip && n == 5} }
		c := newClient(t, Options{}, f)
		var ps []*Pending
		var want []string
		for i := range 60 {
			want = append(want, strconv.Itoa(i))
			ps = append(ps, c.Start(t.Context(), []Append{{Topic: "t", Events: []Event{{ID: want[i], Type: "T", Data: make([]byte, 200_000)}}}}))
		}
		for i, p := range ps {
			if _, err := p.Wait(t.Context()); err != nil {
				t.Errorf("append %d: %v", i, err)
			}
		}
		if got := f.stream("t/"); !slices.Equal(got, want) {
			t.Errorf("the stream is %v", got)
		}
	}
}

// A rejected append is not retried after a later one has been accepted, unless it has an exact expected revision.
func TestOvertakenAppendIsNotRetried(t *testing.T) {
	for _, refusal := range []action{{reject: "busy", before: true}, {reject: "busy", after: true}} {
		f := newFake(t)
		f.script = func(n int, call *gestav1.AppendCall) action {
			if n == 0 {
				return refusal
			}
			return action{}
		}
		c := newClient(t, Options{}, f)
		start := func(id string, x Expect) *Pending {
			return c.Start(t.Context(), []Append{{Topic: "t", Expect: x, Events: oneEvent(id)}})
		}
		first, second := start("1", Any()), start("2", Any())
		if _, err := second.Wait(t.Context()); err != nil {
			t.Error(err)
		}
		_, err := first.Wait(t.Context())
		e, _ := err.(*Error)
		if got := f.stream("t/"); e == nil || e.Code != CodeBusy || e.Details["overtaken"] != "true" || !slices.Equal(got, []string{"2"}) {
			t.Errorf("%v, and the stream is %v", err, got)
		}
		f.mu.Lock()
		f.seen = nil
		f.mu.Unlock()
		first, second = start("3", Revision(1)), start("4", Revision(2))
		for _, p := range []*Pending{first, second} {
			if _, err := p.Wait(t.Context()); err != nil {
				t.Error(err)
			}
		}
		if got := f.stream("t/"); !slices.Equal(got, []string{"2", "3", "4"}) {
			t.Errorf("the stream is %v", got)
		}
	}
}

// A rejected append is also not retried if a later one has an unknown outcome.
func TestPossiblyOvertakenAppendIsNotRetried(t *testing.T) {
	f := newFake(t)
	f.script = func(n int, call *gestav1.AppendCall) action {
		switch n {
		case 0:
			return action{reject: "busy", before: true}
		case 1:
			return action{unknownOutcome: true}
		}
		return action{}
	}
	c := newClient(t, Options{}, f)
	first := c.Start(t.Context(), []Append{{Topic: "t", Events: oneEvent("1")}})
	second := c.Start(t.Context(), []Append{{Topic: "t", Events: oneEvent("2")}})
	_, err := first.Wait(t.Context())
	res, ok := second.Wait(t.Context())
	if CodeOf(err) != CodeBusy || ok != nil || !res.Repeated || len(f.stream("t/")) != 1 {
		t.Errorf("%v; %+v %v", err, res, ok)
	}
}

// Under random failures, the events of a stream are stored in the order in which their appends were started.
func TestOrderUnderRandomFailures(t *testing.T) {
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			testOrderUnderFailures(t, rand.New(rand.NewPCG(seed, 1)))
		})
	}
}

func testOrderUnderFailures(t *testing.T, r *rand.Rand) {
	a := newFake(t)
	a.script = func(_ int, call *gestav1.AppendCall) action {
		if strings.HasSuffix(firstID(call), "7") {
			return action{reject: "invalid", last: true}
		}
		switch n := r.IntN(100); {
		case n < 8:
			return action{reject: []string{"busy", "no_leader", "unavailable"}[r.IntN(3)]}
		case n < 10:
			return action{unknownOutcome: true}
		case n < 13:
			return action{hang: true, skip: r.IntN(2) == 0}
		case n < 20:
			return action{last: true}
		}
		return action{}
	}
	c := newClient(t, Options{}, a)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	plan := rand.New(rand.NewPCG(r.Uint64(), 2))
	type started struct {
		n       int
		streams []Append
		p       *Pending
	}
	var all []started
	for n := range 150 {
		var streams []Append
		for _, k := range plan.Perm(4)[:1+plan.IntN(2)] {
			streams = append(streams, Append{Topic: "t", Key: strconv.Itoa(k), Events: oneEvent(fmt.Sprintf("%04d", n))})
		}
		if plan.IntN(10) == 0 {
			_, _ = c.Append(ctx, streams[0]) // its outcome must not disturb the order of the others
			continue
		}
		all = append(all, started{n, streams, c.Start(ctx, streams)})
	}
	for _, s := range all {
		_, err := s.p.Wait(t.Context())
		for _, st := range s.streams {
			in := slices.Contains(a.stream("t/"+st.Key), fmt.Sprintf("%04d", s.n))
			if err == nil && !in || err != nil && CodeOf(err) != CodeUnknownOutcome && in {
				t.Errorf("append %d to %s: stored: %v, but returned %v", s.n, st.Key, in, err)
			}
		}
	}
	for k := range 4 {
		if ids := a.stream("t/" + strconv.Itoa(k)); !slices.IsSorted(ids) || len(slices.Compact(slices.Clone(ids))) != len(ids) {
			t.Errorf("stream %d: %v", k, ids)
		}
	}
	if l := c.appends.defaultLane; len(l.queues) != 0 || len(l.pendings) != 0 || l.live != 0 || l.inFlightBytes != 0 {
		t.Errorf("left over: %d lines, %d pendings, %d calls, %d bytes", len(l.queues), len(l.pendings), l.live, l.inFlightBytes)
	}
}
