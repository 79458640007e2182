package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/client"
)

// eventPrinter prints events as table rows or JSON lines.
type eventPrinter struct {
	lines       *jsonLines
	table       *table
	topics      bool        // show a topic column
	spansShards func() bool // reports whether to show a shard column; called before the first row
	shards      bool
	commitEnds  bool // show a column that marks the end of each commit
}

func newEventPrinter(env Env, o output, topics bool, spansShards func() bool) *eventPrinter {
	if o.json() {
		return &eventPrinter{lines: newJSONLines(env)}
	}
	return &eventPrinter{table: newTable(env.Out, o.width(env)), topics: topics, spansShards: spansShards}
}

// write prints an event that was read from the given shard.
func (p *eventPrinter) write(e *client.Recorded, shard uint32) error {
	if p.lines != nil {
		return writeEvent(p.lines, e)
	}
	if p.table.columns == nil {
		p.shards = p.spansShards()
		p.table.columns = p.columns()
	}
	var row []string
	if p.shards {
		row = append(row, strconv.FormatUint(uint64(shard), 10))
	}
	row = append(row, number(e.Offset), number(e.Revision))
	if e.EndsCommit {
		row = append(row, "end")
	} else if p.commitEnds {
		row = append(row, "")
	}
	row = append(row, timeText(e.RecordedTime), e.Type)
	if p.topics {
		row = append(row, e.Topic)
	}
	return p.table.row(append(row, e.Key, dataText(&e.Event))...)
}

func (p *eventPrinter) columns() []column {
	var columns []column
	if p.shards {
		columns = append(columns, column{title: "shard", right: true})
	}
	columns = append(columns, column{title: "offset", right: true}, column{title: "revision", right: true})
	if p.commitEnds {
		columns = append(columns, column{title: "commit"})
	}
	columns = append(columns, column{title: "time"}, column{title: "type", min: 8})
	if p.topics {
		columns = append(columns, column{title: "topic", min: 8})
	}
	return append(columns, column{title: "key", min: 12}, column{title: "data", min: 16})
}

func (p *eventPrinter) flush() error {
	if p.lines != nil {
		return p.lines.flush()
	}
	return p.table.flush()
}

func number(n uint64) string { return strconv.FormatUint(n, 10) }

// timeText formats a time in the form that --from time:… accepts.
func timeText(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

// dataText formats an event's payload on one line: JSON is compacted, text is unchanged, and binary data is summarized
// by its size and content type.
func dataText(e *client.Event) string {
	switch {
	case len(e.Data) == 0:
		return ""
	case jsondata.IsType(e.ContentType), e.ContentType == "" && json.Valid(e.Data):
		return compact(e.Data)
	case utf8.Valid(e.Data):
		return string(e.Data)
	}
	return fmt.Sprintf("(%s of %s)", count(uint64(len(e.Data)), "byte"), cmp.Or(e.ContentType, "binary data"))
}

// compact removes insignificant whitespace from JSON. Invalid JSON is returned unchanged.
func compact(data []byte) string {
	var b bytes.Buffer
	if err := json.Compact(&b, jsondata.Value(data)); err != nil {
		return string(data)
	}
	return b.String()
}
