package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
)

// TestHungMarkIsDetected hangs the disk while the pump is idle. Later writes queue behind the mark without starting, so
// only the mark can reveal the stall.
func TestHungMarkIsDetected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		faults := faultfs.New(crashfs.New(1))
		d := openDisk(t, faults)
		defer d.Close()
		stored, done := make(chan error, 2), make(chan struct{})
		p := NewPump(d, func(_ []*Write, err error) { stored <- err })
		go func() { defer close(done); p.Run() }()
		defer func() { p.Close(); <-done }()
		p.Add([]*Write{write(1, 1, 10)})
		if err := <-stored; err != nil {
			t.Fatal(err)
		}

		const hang = 8 * time.Second
		faults.Fail(faultfs.Rule{Op: faultfs.SyncData, Delay: hang, Times: 1})
		<-time.After(idleMarkDelay + hang/2)
		if got := p.Latency(); got != hang/2 {
			t.Errorf("the latency during the hang is %v, want %v", got, hang/2)
		}
		<-time.After(hang)
		if got := p.Latency(); got != hang/4 {
			t.Errorf("the latency after the hang is %v, want %v", got, hang/4)
		}
	})
}

// TestWriteLatency checks that one outlier fades, and that both a persistently slow disk and a hung write are detected.
func TestWriteLatency(t *testing.T) {
	var p writeLatency
	now := time.Now()
	write := func(elapsed time.Duration, times int) {
		for range times {
			p.begin(now)
			now = now.Add(elapsed)
			p.end(elapsed)
		}
	}
	if got := p.estimate(now); got != 0 {
		t.Errorf("before the first write: %v", got)
	}
	write(time.Millisecond, 20)
	write(300*time.Millisecond, 1)
	if got := p.estimate(now); got > 100*time.Millisecond {
		t.Errorf("after one slow write: %v", got)
	}
	write(300*time.Millisecond, 10)
	if got := p.estimate(now); got < 250*time.Millisecond {
		t.Errorf("a disk that stays slow: %v", got)
	}
	write(time.Millisecond, 20)
	p.begin(now)
	if got := p.estimate(now.Add(stallThreshold)); got > 10*time.Millisecond {
		t.Errorf("during a write: %v", got)
	}
	if got := p.estimate(now.Add(5 * time.Second)); got != 5*time.Second {
		t.Errorf("a write that hangs: %v", got)
	}
	p.end(5 * time.Second)
	if got := p.estimate(now.Add(10 * time.Second)); got < time.Second || got > 2*time.Second {
		t.Errorf("after it: %v", got)
	}
	if got := p.estimate(now.Add(time.Hour)); got != 0 {
		t.Errorf("an hour after the newest write: %v", got)
	}
	now = now.Add(time.Hour)
	if write(time.Millisecond, 1); p.estimate(now) > time.Millisecond {
		t.Errorf("after a quick write much later: %v", p.estimate(now))
	}
}
