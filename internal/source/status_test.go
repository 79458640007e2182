package source

import (
	"errors"
	"strings"
	"testing"
	"time"
)

// statusFeed is a feed that only reports a status.
type statusFeed struct {
	Feed
	FeedStatus
}

func (s statusFeed) Status() FeedStatus { return s.FeedStatus }

// Events derived from old events do not count as lag once the feed has caught up.
func TestBacklogIsNotLag(t *testing.T) {
	now := time.Now()
	for since, want := range map[time.Time]float64{{}: 3600, now.Add(-time.Minute): 0, now.Add(-2 * time.Hour): 3600} {
		w := &worker{stats: stats{newest: now, lag: time.Hour}, open: statusFeed{FeedStatus: FeedStatus{CaughtUpAt: since}}}
		if got := w.sample("made").GetLagSeconds(); got != want {
			t.Errorf("caught up at %v with a lag of %v s; want %v", since, got, want)
		}
	}
}

// The status of a stopped source includes the remedy exactly once.
func TestStates(t *testing.T) {
	for _, c := range []struct {
		is          coreStatus
		state, want string
	}{
		{coreStatus{open: true}, Running, ""},
		{coreStatus{}, Starting, ""},
		{coreStatus{upstreamErr: errors.New("no answer")}, Retrying, "no answer"},
		{coreStatus{open: true, logErr: errors.New("it is full")}, Retrying, "cannot append to the log: it is full"},
		{coreStatus{upstreamErr: &StopError{Message: "set wal_level"}}, Stopped, "set wal_level"},
		{coreStatus{upstreamErr: &GapError{Message: "the slot is gone", Resyncable: true}}, Stopped, "gesta sources resync shop"},
		{coreStatus{upstreamErr: &GapError{Message: "the slot is gone", Resyncable: true}, resyncs: maxResyncs}, Stopped, "3 resyncs within one day"},
		{coreStatus{upstreamErr: &GapError{Message: "the slot is gone"}}, Stopped, "gesta sources resume shop --accept-history"},
		{coreStatus{upstreamErr: &GapError{NamesCommand: true, Message: "gone: gesta sources resume shop --accept-history"}}, Stopped, "gesta sources resume shop --accept-history"},
	} {
		state, reason := c.is.state("shop")
		if state != c.state || !strings.Contains(reason, c.want) || strings.Count(reason, "--accept-history") > 1 {
			t.Errorf("%+v is %s: %s", c.is, state, reason)
		}
		s := sample{core: c.is}
		if want := strings.Contains(reason, "--accept-history"); s.namesCommand() != want {
			t.Errorf("namesCommand is %t for %q, want %t", !want, reason, want)
		}
	}
}
