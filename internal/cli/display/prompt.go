package display

import (
	"fmt"
	"io"
	"sync"
)

// Prompt keeps an input prompt below the lines that several goroutines print.
type Prompt struct {
	Text     string
	Out      io.Writer
	Terminal bool // Out is a terminal; otherwise the prompt is never displayed

	mu    sync.Mutex // serializes output lines
	shown bool
}

// Show displays the prompt.
func (p *Prompt) Show() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.shown = p.Terminal; p.shown {
		fmt.Fprint(p.Out, p.Text)
	}
}

// Consumed records that the user has entered a line, so the prompt is no longer on the current line.
func (p *Prompt) Consumed() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.shown = false
}

// PrintAbove prints a line to out and redraws the prompt below it.
func (p *Prompt) PrintAbove(out io.Writer, line string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.shown {
		fmt.Fprint(p.Out, "\r\x1b[K")
		defer fmt.Fprint(p.Out, p.Text)
	}
	fmt.Fprintln(out, EscapeForTerminal(line))
}

// Exclusive calls write and blocks all other output until it returns.
func (p *Prompt) Exclusive(write func() error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return write()
}
