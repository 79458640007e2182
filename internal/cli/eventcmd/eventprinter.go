package eventcmd

import (
	"strconv"

	"github.com/gesta-db/gesta/api/cloudevents"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// eventPrinter prints events as table rows or JSON lines.
type eventPrinter struct {
	lines       *command.JSONLines
	table       *display.Table
	topics      bool        // show a topic column
	spansShards func() bool // reports whether to show a shard column; called before the first row
	shards      bool
	commitEnds  bool // show a column that marks the end of each commit
	withCaller  bool
}

func newEventPrinter(env command.Env, o command.OutputFlag, topics bool, spansShards func() bool) *eventPrinter {
	if o.JSON() {
		return &eventPrinter{lines: command.NewJSONLines(env)}
	}
	return &eventPrinter{table: display.NewTable(env.Out, o.Width(env)), topics: topics, spansShards: spansShards}
}

// write prints an event that was read from the given shard.
func (p *eventPrinter) write(e *client.Recorded, shard uint32) error {
	if p.lines != nil {
		return p.writeJSON(e)
	}
	if p.table.Columns == nil {
		p.shards = p.spansShards()
		p.table.Columns = p.columns()
	}
	var row []string
	if p.shards {
		row = append(row, strconv.FormatUint(uint64(shard), 10))
	}
	row = append(row, display.Number(e.Offset), display.Number(e.Revision))
	if e.EndsCommit {
		row = append(row, "end")
	} else if p.commitEnds {
		row = append(row, "")
	}
	row = append(row, display.TimeText(e.RecordedTime), e.Type)
	if p.withCaller {
		row = append(row, callerText(e.Caller))
	}
	if p.topics {
		row = append(row, e.Topic)
	}
	return p.table.Row(append(row, e.Key, display.DataText(&e.Event))...)
}

func (p *eventPrinter) writeJSON(e *client.Recorded) error {
	if !p.withCaller {
		return writeEvent(p.lines, e)
	}
	line, err := cloudevents.AppendJSONWithCaller(nil, e)
	if err != nil {
		return err
	}
	return p.lines.Write(line)
}

// callerText formats a caller for a table.
func callerText(c client.Caller) string {
	if c.Via == "" {
		return c.Subject
	}
	return c.Subject + " via " + c.Via
}

func (p *eventPrinter) columns() []display.Column {
	var columns []display.Column
	if p.shards {
		columns = append(columns, display.Column{Title: "shard", Right: true})
	}
	columns = append(columns, display.Column{Title: "offset", Right: true}, display.Column{Title: "revision", Right: true})
	if p.commitEnds {
		columns = append(columns, display.Column{Title: "commit"})
	}
	columns = append(columns, display.Column{Title: "recorded"}, display.Column{Title: "type", Min: 8})
	if p.withCaller {
		columns = append(columns, display.Column{Title: "caller", Min: 24})
	}
	if p.topics {
		columns = append(columns, display.Column{Title: "topic", Min: 8})
	}
	return append(columns, display.Column{Title: "key", Min: 12}, display.Column{Title: "data", Min: 16})
}

func (p *eventPrinter) flush() error {
	if p.lines != nil {
		return p.lines.Flush()
	}
	return p.table.Flush()
}
