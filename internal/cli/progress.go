package cli

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"
)

// progress draws a progress line with a bar, count, rate and estimated remaining time. It draws nothing unless standard
// error is a terminal. The caller prints any final summary.
type progress struct {
	out   io.Writer
	width int
	verb  string // "importing"
	unit  string // "events"

	mu       sync.Mutex
	started  time.Time
	done     int64   // completed units
	fraction float64 // fraction complete, from 0 to 1; negative if unknown
	drawn    bool
	stop     chan struct{}
	stopped  sync.WaitGroup
}

// redrawInterval is short enough to look smooth and long enough to cost little.
const redrawInterval = 100 * time.Millisecond

// startProgress starts a progress line, which is drawn only if env's standard error is a terminal.
func startProgress(env Env, verb, unit string) *progress {
	p := &progress{out: env.Err, width: env.Width, verb: verb, unit: unit, started: time.Now(), fraction: -1, stop: make(chan struct{})}
	if env.ErrTerminal {
		p.stopped.Add(1)
		go p.run()
	}
	return p
}

// run redraws the line until finish is called.
func (p *progress) run() {
	defer p.stopped.Done()
	tick := time.NewTicker(redrawInterval)
	defer tick.Stop()
	for {
		select {
		case now := <-tick.C:
			p.draw(now)
		case <-p.stop:
			return
		}
	}
}

// set updates the number of completed units and the fraction complete. A negative fraction means unknown.
func (p *progress) set(done int64, fraction float64) {
	p.mu.Lock()
	p.done, p.fraction = done, fraction
	p.mu.Unlock()
}

// setPhase is like set, but also changes the verb. It is for work that has several phases.
func (p *progress) setPhase(verb string, done int64, fraction float64) {
	p.mu.Lock()
	p.verb, p.done, p.fraction = verb, done, fraction
	p.mu.Unlock()
}

func (p *progress) draw(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.drawn = true
	fmt.Fprintf(p.out, "\r\x1b[K%s", truncate(p.line(now), p.width-1))
}

// line formats the progress line as of now.
func (p *progress) line(now time.Time) string {
	elapsed := now.Sub(p.started)
	text := fmt.Sprintf("%s %s  %s", thousands(uint64(p.done)), p.unit, rate(p.done, elapsed))
	if p.fraction < 0 {
		return p.verb + "  " + text
	}
	fraction := min(p.fraction, 1)
	line := fmt.Sprintf("%s  %s %3.0f %%  %s", p.verb, bar(fraction, 24), 100*fraction, text)
	if fraction > 0 && fraction < 1 {
		left := time.Duration(float64(elapsed) * (1 - fraction) / fraction)
		line += "  " + clockTime(left) + " left"
	}
	return line
}

// finish clears the progress line and returns the elapsed time.
func (p *progress) finish() time.Duration {
	close(p.stop)
	p.stopped.Wait()
	if p.drawn {
		fmt.Fprint(p.out, "\r\x1b[K")
	}
	return time.Since(p.started)
}

// bar draws a bar of n cells, of which the given fraction is filled.
func bar(fraction float64, n int) string {
	full := int(fraction * float64(n))
	return strings.Repeat("█", full) + strings.Repeat("░", n-full)
}

// rate formats n per elapsed time, for example "1,200/s".
func rate(n int64, elapsed time.Duration) string {
	if elapsed < time.Millisecond {
		elapsed = time.Millisecond
	}
	return thousands(uint64(float64(n)/elapsed.Seconds())) + "/s"
}

// clockTime formats d as M:SS or H:MM:SS.
func clockTime(d time.Duration) string {
	s := int(d.Round(time.Second) / time.Second)
	if s >= 3600 {
		return fmt.Sprintf("%d:%02d:%02d", s/3600, s/60%60, s%60)
	}
	return fmt.Sprintf("%d:%02d", s/60, s%60)
}

// thousands formats n with thousands separators, for example 1,234,567.
func thousands(n uint64) string {
	s := fmt.Sprint(n)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// count formats a number with its noun, for example "1 event" or "2,000 events".
func count(n uint64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return thousands(n) + " " + noun + "s"
}

// bytesText formats a size with a binary unit, for example "1.5 MiB".
func bytesText(n uint64) string {
	units := []string{"KiB", "MiB", "GiB", "TiB"}
	if n < 1024 {
		return fmt.Sprintf("%d B", n)
	}
	v, i := float64(n)/1024, 0
	for v >= 1024 && i < len(units)-1 {
		v, i = v/1024, i+1
	}
	return fmt.Sprintf("%.1f %s", v, units[i])
}
