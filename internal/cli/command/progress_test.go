package command

import (
	"bytes"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/cli/display"
)

func TestProgressLine(t *testing.T) {
	start := time.Unix(0, 0)
	p := &Progress{verb: "importing", unit: "events", started: start, fraction: 0.25, done: 5000}
	got := p.line(start.Add(2 * time.Second))
	if want := "importing  ██████░░░░░░░░░░░░░░░░░░  25 %  5,000 events  2,500/s  0:06 left"; got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	p.fraction = -1
	if got, want := p.line(start.Add(time.Second)), "importing  5,000 events  5,000/s"; got != want {
		t.Errorf("without a size: got %q, want %q", got, want)
	}
	p.fraction = 1.5 // the file grew while it was being read
	if got := p.line(start.Add(time.Second)); display.Width(got) > 80 {
		t.Errorf("past the end: %q", got)
	}
}

func TestProgressIsSilentWithoutTerminal(t *testing.T) {
	var out bytes.Buffer
	p := StartProgress(Env{Err: &out, Width: 80}, "importing", "events")
	p.Set(1, 0.5)
	p.Finish()
	if out.Len() > 0 {
		t.Errorf("printed %q", out.String())
	}
}

func TestProgressClearsLine(t *testing.T) {
	var out bytes.Buffer
	p := StartProgress(Env{Err: &out, Width: 40, ErrTerminal: true}, "importing", "events")
	p.Set(1, 0.5)
	p.draw(p.started.Add(time.Second))
	p.Finish()
	if !bytes.HasSuffix(out.Bytes(), []byte("\r\x1b[K")) {
		t.Errorf("left %q", out.String())
	}
}
