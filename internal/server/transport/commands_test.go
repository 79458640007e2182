package transport

import (
	"fmt"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// commandResult is the result of a command.
type commandResult struct {
	response string
	err      error
}

// execute sends commands and returns a channel of their results.
func (n *node) execute(to uint64, deadline time.Time, bodies ...string) <-chan commandResult {
	ends := make(chan commandResult, 2*len(bodies))
	for _, body := range bodies {
		n.Execute(to, []byte(body), deadline, func(resp []byte, err error) { ends <- commandResult{string(resp), err} })
	}
	return ends
}

// holdCommands leaves commands pending and returns a channel of their done callbacks.
func (n *node) holdCommands() <-chan func([]byte, error) {
	held := make(chan func([]byte, error), 100)
	n.h.execute = func(_ []byte, _ time.Time, done func([]byte, error)) { held <- done }
	return held
}

// Commands arrive in order, but each is answered as soon as it completes, without waiting for earlier ones.
func TestCommandsCompleteIndependently(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	var first func([]byte, error)
	var got []string
	b.h.execute = func(body []byte, deadline time.Time, done func([]byte, error)) {
		if got = append(got, string(body)); first == nil {
			first = done
			return
		}
		if time.Until(deadline) > testTimeout {
			t.Error("the deadline is", deadline)
		}
		if string(body) == "3" {
			done(nil, errs.New(errs.Unsupported, "not 3"))
			first(nil, nil)
			return
		}
		done(append([]byte("done "), body...), nil)
	}
	ends := a.execute(2, time.Now().Add(testTimeout), "1", "2", "3", "4")
	if e := receive(t, ends); e.err != nil || e.response != "done 2" {
		t.Errorf("%+v", e)
	}
	wantCode(t, receive(t, ends).err, errs.Unsupported)
	if e := receive(t, ends); e.err != nil || e.response != "" {
		t.Errorf("%+v", e)
	}
	receive(t, ends)
	if fmt.Sprint(got) != "[1 2 3 4]" {
		t.Error("commands arrived as", got)
	}
}

// The responses to one frame of commands may together exceed the message size limit.
func TestLargeCommandResponses(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	held := b.holdCommands()
	ends := a.execute(2, time.Time{}, make([]string, 40)...)
	for range 40 {
		receive(t, held)(make([]byte, limits.MiB), nil)
	}
	for range 40 {
		if e := receive(t, ends); e.err != nil || len(e.response) != limits.MiB {
			t.Fatal(len(e.response), e.err)
		}
	}
	ends = a.execute(2, time.Time{}, "too large by itself", "a second command")
	receive(t, held)(make([]byte, b.maxFrameSize()), nil)
	receive(t, held)(nil, nil)
	wantCode(t, receive(t, ends).err, errs.UnknownOutcome)
	if e := receive(t, ends); e.err != nil {
		t.Error(e.err)
	}
}

// An undelivered command was not executed. A delivered command without a reply may have been.
func TestCommandErrorsDistinguishUnknownOutcome(t *testing.T) {
	t.Parallel()
	now := clock.NewManual(time.Now())
	a, b := pair(t, func(o *Options) { o.Clock = now })
	wantCode(t, receive(t, a.execute(9, time.Time{}, "unknown peer")).err, errs.Unavailable)
	held := b.holdCommands()
	late := a.execute(2, now.Now().Add(time.Second), "late")
	receive(t, held)
	now.Advance(time.Second + 2*heartbeatInterval)
	wantCode(t, receive(t, late).err, errs.UnknownOutcome)
	lost := a.execute(2, time.Time{}, "lost")
	receive(t, held)
	b.kill(t)
	wantCode(t, receive(t, lost).err, errs.UnknownOutcome)
	wantCode(t, receive(t, a.execute(2, time.Time{}, "peer is down")).err, errs.Unavailable)
	if a.link(2).commands.bytes != 0 {
		t.Error("in-flight bytes were not released")
	}
}

// After a peer has started, a command may reach it before the control lane does.
func TestCommandsSurviveALateControlLane(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	held := b.holdCommands()
	result := a.execute(2, time.Time{}, "early")
	done := receive(t, held)
	a.link(2).onDisconnected(Control, false, errNoResponse)
	a.link(2).onConnected(Control)
	done([]byte("done"), nil)
	if r := receive(t, result); r.err != nil || r.response != "done" {
		t.Errorf("%+v", r)
	}
}

// Stalled commands stay within their own in-flight limit and do not block commits.
func TestInFlightCommandsAreBounded(t *testing.T) {
	t.Parallel()
	l := limits.Default()
	l.InFlightBytes = 64 * limits.KiB
	a, b := pair(t, func(o *Options) { o.Limits = &l })
	held := b.holdCommands()
	ends := a.execute(2, time.Time{}, string(make([]byte, 60*limits.KiB)), string(make([]byte, 10*limits.KiB)))
	wantCode(t, receive(t, ends).err, errs.Busy)
	list, done := calls(commitOf("1", exactly(0), 10*limits.KiB))
	a.Submit(2, 1, list)
	if c := receive(t, done); c.Err != nil {
		t.Error(c.Err)
	}
	receive(t, held)(nil, nil)
	if e := receive(t, ends); e.err != nil {
		t.Error(e.err)
	}
}
