package eventcmd

import (
	"errors"
	"io"
	"time"

	"github.com/gesta-db/gesta/api/cloudevents"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// ExportCmd is "gesta export".
type ExportCmd struct {
	command.Remote `embed:""`

	Output      string `name:"output" short:"o" enum:"json" default:"json" placeholder:"json" help:"Output format. Only json, one CloudEvent per line, is supported."`
	Topic       string `name:"topic" required:"" placeholder:"TOPIC" help:"Topic to export."`
	From        string `name:"from" placeholder:"POINT" help:"Starting point: start, pos:TOKEN (resume after a position token), time:RFC3339, time:YYYY-MM-DD (00:00 UTC), or a relative time such as -2h (default: start)."`
	filterFlags `embed:""`
}

// Help returns the detailed help for gesta export.
func (ExportCmd) Help() string {
	return `Writes one CloudEvent per line, in the format that "gesta import" reads. The stream key becomes the CloudEvents subject. An entity
snapshot is included in the line of the event that it follows. Each line has its revision, so that an import can start a stream whose
earlier events were erased or have expired at the same revision.

Example:

    gesta export --topic orders | gzip > orders.ndjson.gz`
}

// Run executes the command.
func (c *ExportCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	topic, err := server.Topic(a.Ctx, c.Topic)
	if err != nil {
		return a.TopicHint(server, c.Topic, err)
	}
	spelling := c.checkSpelling(a, server, c.Topic)
	expected := topic.Events
	filter := c.filterFlags.String()
	if c.From != "" || filter != "" {
		expected = 0 // the number of matching events is unknown
	}
	reader := server.Read(a.Ctx, client.TopicScope(c.Topic), c.applyTo(client.ReadOptions{From: c.From, WithStates: true}))
	defer reader.Close()
	n, elapsed, err := export(a, reader, expected)
	noteUnmigrated(a, reader)
	a.Note("%s: %s exported; %s, %s", c.Topic, display.Count(uint64(n), "event"), display.SecondsText(elapsed), display.Rate(n, elapsed))
	if err == nil && n == 0 && filter != "" && topic.Events > 0 {
		a.Note("none of the %s matches %s", display.Count(topic.Events, "event"), filter)
		spelling.explainEmptyResult()
	}
	return err
}

// export writes the events from reader as JSON lines. It shows a progress bar unless the events go to a terminal.
func export(a *command.App, reader *client.Reader, expected uint64) (n int64, elapsed time.Duration, err error) {
	w := a.Env
	w.ErrTerminal = w.ErrTerminal && !w.OutTerminal
	p := command.StartProgress(w, "exporting", "events")
	out := command.NewJSONLines(a.Env)
	for err == nil {
		var e *client.Recorded
		if e, err = reader.Next(); err != nil {
			break
		}
		if err = writeEvent(out, e); err == nil {
			n++
			p.Set(n, command.FractionOf(n, expected))
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	if flushed := out.Flush(); err == nil {
		err = flushed
	}
	return n, p.Finish(), err
}

// writeEvent writes an event as one line of CloudEvents JSON.
func writeEvent(out *command.JSONLines, e *client.Recorded) error {
	line, err := cloudevents.MarshalJSON(e)
	if err != nil {
		return err
	}
	return out.Write(line)
}
