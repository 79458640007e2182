package importcmd

import (
	"encoding/json"
	"fmt"

	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/cli/tabular"
)

// previewEvents is the number of events that a preview shows.
const previewEvents = 5

// importPreview is the JSON output of --preview.
type importPreview struct {
	Table  *tabular.Table `json:"table,omitempty"`
	Events []previewEvent `json:"events"`
}

// previewEvent is an event that an import would write.
type previewEvent struct {
	Line int             `json:"line"`
	Key  string          `json:"key"`
	Type string          `json:"type"`
	Data json.RawMessage `json:"data,omitempty"` // omitted unless it is JSON
}

// preview prints the columns of a table and the first events. It fails if the import would fail before it writes.
func (im *importer) preview(o command.OutputFlag) error {
	p := importPreview{Events: []previewEvent{}}
	var failure error
	if im.rows != nil {
		p.Table = im.rows.table
		failure = im.checkTable()
	}
	for len(p.Events) < previewEvents && failure == nil {
		l, more := im.next()
		switch {
		case !more:
			return printPreview(im.app, im.source.name, p, o)
		case l.readErr != nil:
			failure = l.readErr
		case l.parseErr != nil:
			failure = im.handleBadLine(l.number, l.parseErr)
		case json.Valid(l.event.Data):
			p.Events = append(p.Events, previewEvent{l.number, l.key, l.event.Type, l.event.Data})
		default:
			p.Events = append(p.Events, previewEvent{l.number, l.key, l.event.Type, nil})
		}
	}
	if err := printPreview(im.app, im.source.name, p, o); err != nil {
		return err
	}
	return failure
}

// checkTable returns the error that prevents the import of a table from starting, if any.
func (im *importer) checkTable() error {
	if err := im.source.ambiguityError(im.rows.table); err != nil || im.skip {
		return err
	}
	return im.checkRows()
}

func printPreview(a *command.App, name string, p importPreview, o command.OutputFlag) error {
	if o.JSON() {
		return a.PrintJSON(p)
	}
	if p.Table != nil {
		noteTable(a, name, p.Table, false)
		columns := display.NewTable(a.Out, o.Width(a.Env), display.Column{Title: "column", Min: 12}, display.Column{Title: "type"}, display.Column{Title: "example", Min: 12}, display.Column{Title: "note", Min: 12})
		for _, c := range p.Table.Columns {
			if err := columns.Row(c.Name, columnType(c), c.Example, c.Reason); err != nil {
				return err
			}
		}
		if err := columns.Flush(); err != nil {
			return err
		}
		fmt.Fprintln(a.Out)
	}
	events := display.NewTable(a.Out, o.Width(a.Env), display.Column{Title: "line", Right: true}, display.Column{Title: "key", Min: 12}, display.Column{Title: "type", Min: 12}, display.Column{Title: "data", Min: 20})
	for _, e := range p.Events {
		if err := events.Row(fmt.Sprint(e.Line), e.Key, e.Type, string(e.Data)); err != nil {
			return err
		}
	}
	return events.Flush()
}
