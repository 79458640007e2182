package sqlcmd

import (
	"cmp"
	"context"
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// runDotCommand runs a line that starts with a dot.
func (s *session) runDotCommand(ctx context.Context, line string) error {
	words := strings.Fields(strings.TrimRight(line, "; \t"))
	switch {
	case words[0] == ".tables" && len(words) == 1:
		return s.printTables(ctx)
	case words[0] == ".at":
		if err := s.setPoint(ctx, strings.Join(words[1:], " ")); err != nil {
			return err
		}
		s.Note("statements run as of %s", cmp.Or(s.at, "now"))
		return nil
	}
	const remedy = "use .tables, .at, .quit, or a SQL statement that ends with a semicolon"
	return errs.New(errs.Invalid, "unknown command %s; %s", line, remedy)
}

func (s *session) printTables(ctx context.Context) error {
	tables, err := s.server.Tables(ctx)
	if err != nil {
		return err
	}
	result := &client.QueryResult{Columns: []client.Column{{Name: "table"}, {Name: "column"}, {Name: "type"}}}
	for _, t := range tables {
		for _, c := range t.Columns {
			result.Rows = append(result.Rows, []any{t.Name, c.Name, c.Type})
		}
	}
	return newPrinter(s.App, s.flags.Output).print(result)
}

// setPoint sets the point as of which the following statements run. The server resolves it once, so that a relative
// time is the same for all of them.
func (s *session) setPoint(ctx context.Context, point string) error {
	switch point {
	case "":
		const remedy = "pass time:2026-03-01, time:2026-03-01T09:00:00Z, -2h, pos:TOKEN or now"
		return errs.New(errs.Invalid, "the point in time is missing; %s", remedy).With("field", "at")
	case "now":
		s.at = ""
		return nil
	}
	result, err := s.server.Query(ctx, client.Query{SQL: "select 1", At: point, After: s.flags.After, Stale: s.flags.Stale})
	if err != nil {
		return err
	}
	s.at = result.At
	return nil
}
