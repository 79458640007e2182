package command

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/cli/display"
)

// Progress draws a progress line with a bar, count, rate and estimated remaining time. It draws nothing unless standard
// error is a terminal. The caller prints any final summary.
type Progress struct {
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

// StartProgress starts a progress line, which is drawn only if env's standard error is a terminal.
func StartProgress(env Env, verb, unit string) *Progress {
	p := &Progress{out: env.Err, width: env.Width, verb: verb, unit: unit, started: time.Now(), fraction: -1, stop: make(chan struct{})}
	if env.ErrTerminal {
		p.stopped.Add(1)
		go p.run()
	}
	return p
}

// run redraws the line until finish is called.
func (p *Progress) run() {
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

// Set updates the number of completed units and the fraction complete. A negative fraction means unknown.
func (p *Progress) Set(done int64, fraction float64) {
	p.mu.Lock()
	p.done, p.fraction = done, fraction
	p.mu.Unlock()
}

// SetPhase is like set, but also changes the verb. It is for work that has several phases.
func (p *Progress) SetPhase(verb string, done int64, fraction float64) {
	p.mu.Lock()
	p.verb, p.done, p.fraction = verb, done, fraction
	p.mu.Unlock()
}

func (p *Progress) draw(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.drawn = true
	fmt.Fprintf(p.out, "\r\x1b[K%s", display.Truncate(p.line(now), p.width-1))
}

// line formats the progress line as of now.
func (p *Progress) line(now time.Time) string {
	elapsed := now.Sub(p.started)
	text := fmt.Sprintf("%s %s  %s", display.Thousands(uint64(p.done)), p.unit, display.Rate(p.done, elapsed))
	if p.fraction < 0 {
		return p.verb + "  " + text
	}
	fraction := min(p.fraction, 1)
	line := fmt.Sprintf("%s  %s %3.0f %%  %s", p.verb, display.Bar(fraction, 24), 100*fraction, text)
	if fraction > 0 && fraction < 1 {
		left := time.Duration(float64(elapsed) * (1 - fraction) / fraction)
		line += "  " + display.ClockTime(left) + " left"
	}
	return line
}

// Finish clears the progress line and returns the elapsed time.
func (p *Progress) Finish() time.Duration {
	close(p.stop)
	p.stopped.Wait()
	if p.drawn {
		fmt.Fprint(p.out, "\r\x1b[K")
	}
	return time.Since(p.started)
}

// NoteAbove is like note, but first clears the progress line. p may be nil.
func (a *App) NoteAbove(p *Progress, format string, values ...any) {
	if p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.drawn {
			fmt.Fprint(a.Err, "\r\x1b[K")
		}
	}
	a.Note(format, values...)
}

// FractionOf returns n as a fraction of whole for a progress bar, or a negative value if whole is 0.
func FractionOf(n int64, whole uint64) float64 {
	if whole == 0 {
		return -1
	}
	return float64(n) / float64(whole)
}
