package health

import (
	"errors"
	"math/rand/v2"
	"reflect"
	"regexp"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
)

var epoch = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func TestTransientProblem(t *testing.T) {
	now := clock.NewManual(epoch)
	r := NewRegistry(now, StallThreshold)
	failing := true
	unregister := r.Register(func() []Problem {
		if !failing {
			return nil
		}
		return []Problem{{Code: SubscriptionStopped, Subject: "mail", Cause: "refused", Transient: true}}
	})
	after := func(d time.Duration) []Problem {
		now.Advance(d)
		return r.Problems()
	}
	if got := append(after(0), after(StallThreshold-1)...); len(got) > 0 {
		t.Errorf("before the threshold: %v", got)
	}
	got := after(1)
	if len(got) != 1 || got[0].Since != epoch || got[0].Severity != Error || !regexp.MustCompile(`resume mail$`).MatchString(got[0].Remedy) {
		t.Errorf("at the threshold: %+v", got)
	}
	failing = false
	if got := after(0); len(got) > 0 {
		t.Errorf("after the condition ended: %v", got)
	}
	failing = true
	if got := after(time.Second); len(got) > 0 {
		t.Errorf("a new condition kept the start of the previous one: %v", got)
	}
	unregister()
	if got := after(time.Hour); len(got) > 0 {
		t.Errorf("after the check was removed: %v", got)
	}
}

// A worker is stalled exactly if it has had work for the threshold without advancing.
func TestProgressAgainstModel(t *testing.T) {
	random, now := rand.New(rand.NewPCG(1, 2)), clock.NewManual(epoch)
	p := NewRegistry(now, StallThreshold).NewProgress()
	var working, failed bool
	var waited time.Duration
	stalls := 0
	for step := range 5000 {
		switch random.IntN(7) {
		case 0:
			p.Working("uploading")
			working = true
		case 1:
			p.Fail(errors.New("refused"))
			working, failed = true, true
		case 2:
			p.Advance()
			waited, failed = 0, false
		case 3:
			p.Idle()
			working, waited, failed = false, 0, false
		default:
			if now.Advance(StallThreshold / 2); working {
				waited += StallThreshold / 2
			}
		}
		got := p.Problems(BackupStalled, "b")
		if want := waited >= StallThreshold; len(got) > 0 != want {
			t.Fatalf("step %d: after %s without progress: %v", step, waited, got)
		}
		for _, problem := range got {
			if stalls++; now.Now().Sub(problem.Since) != waited || regexp.MustCompile(`refused$`).MatchString(problem.Cause) != failed {
				t.Fatalf("step %d: waited %s, failed %t: %+v", step, waited, failed, problem)
			}
		}
	}
	if stalls == 0 {
		t.Error("the worker never stalled")
	}
}

func TestMerge(t *testing.T) {
	later := epoch.Add(time.Hour)
	got := Merge([]Problem{
		{Code: DiskLow, Subject: "n1", Severity: Warning, Since: epoch},
		{Code: NoLeader, Subject: "1", Severity: Warning, Since: epoch, Cause: "mild", Nodes: []string{"n3"}},
		{Code: NoLeader, Subject: "1", Severity: Error, Since: later, Cause: "severe", Nodes: []string{"n2"}},
		{Code: NoLeader, Subject: "0", Severity: Error, Since: later},
	})
	want := []Problem{
		{Code: NoLeader, Subject: "0", Severity: Error, Since: later},
		{Code: NoLeader, Subject: "1", Severity: Error, Since: epoch, Cause: "severe", Nodes: []string{"n2", "n3"}},
		{Code: DiskLow, Subject: "n1", Severity: Warning, Since: epoch},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
}
