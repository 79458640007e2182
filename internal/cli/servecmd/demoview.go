package servecmd

import (
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/demo"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// demoView has one row for each change to a file.
const demoView = `kind: view
name: changes
topic: ` + demoTopic + `
per_event: true
columns: {at: {value: time, type: timestamp}, added: data.added, removed: data.removed}
`

// query runs a statement and decodes its rows into the slice that rows points to.
func (d *demoRun) query(rows any, sql string, params ...any) error {
	result, err := d.server.Query(d.Ctx, client.Query{SQL: sql, Params: params})
	if err != nil {
		return err
	}
	return result.Decode(rows)
}

// demoFiles computes the state of each file. Selecting max(revision) makes SQLite take type from that row.
const demoFiles = `select key, sum(added - removed) as lines, count(*) as changes, type <> 'FileDeleted' as "exists", max(revision)
	from changes group by key`

// buildView creates the view, and verifies it against the replayed streams.
func (d *demoRun) buildView() error {
	started := time.Now()
	if _, _, err := d.server.Apply(d.Ctx, []client.Declarations{{Text: []byte(demoView)}}); err != nil {
		return err
	}
	var rows []struct {
		Key string
		demo.File
	}
	if err := d.query(&rows, demoFiles); err != nil {
		return err
	}
	files := map[string]demo.File{}
	for _, row := range rows {
		files[row.Key] = row.File
	}
	if found := demo.Compare(files, d.files); len(found) > 0 {
		return errs.New(errs.Internal, "the view does not match the streams: %s", found[0])
	}
	d.step("Define a view", "five lines of YAML define a SQL table: %s rows in %s, matching the streams", display.Thousands(demo.Events), display.SecondsText(time.Since(started)))
	return nil
}

// readOwnWrite appends an event, and checks that the next query sees it.
func (d *demoRun) readOwnWrite() error {
	hello := client.Append{Topic: demoTopic, Key: "hello.md", Events: []client.Event{{Type: "FileCreated", Data: []byte(`{"added":1,"removed":0}`)}}}
	started := time.Now()
	if _, err := d.server.Append(d.Ctx, hello); err != nil {
		return err
	}
	var added []int
	if err := d.query(&added, "select added from changes where key = ?", hello.Key); err != nil {
		return err
	}
	if len(added) != 1 {
		return errs.New(errs.Internal, "the view has %d rows for a stream with one event", len(added))
	}
	d.step("Read your own write", "an append and a query that finds its row took %d ms", time.Since(started).Milliseconds()+1)
	return nil
}

// demoYears queries the lines of Go code and of tests that were added in each year.
const demoYears = `select strftime('%Y', at) as year,
	sum(added) filter (where key not glob '*_test.go') as code,
	sum(added) filter (where key glob '*_test.go') as tests
	from changes where key glob '*.go' and at is not null group by year order by year`

// queryView runs a query that spans many streams.
func (d *demoRun) queryView() error {
	var years []struct {
		Year        string
		Code, Tests uint64
	}
	if err := d.query(&years, demoYears); err != nil {
		return err
	}
	since := len(years)
	for since > 0 && years[since-1].Tests > years[since-1].Code {
		since--
	}
	if since == 0 || since == len(years) {
		return errs.New(errs.Internal, "the demo's view is wrong: in the sample repository, test lines overtake code lines in one year and stay ahead, but the yearly totals are %v", years)
	}
	d.step("Query with SQL", "Since when has the project added more test lines than code lines? Since %s:", years[since].Year)
	for line := range strings.Lines(demoYears) {
		d.printf("    %s", strings.TrimSpace(line))
	}
	t := display.NewTable(d.Out, d.screenWidth(), display.Column{Title: "    year"}, display.Column{Title: "code", Right: true}, display.Column{Title: "tests", Right: true})
	for _, y := range years[max(0, since-2):] {
		if err := t.Row("    "+y.Year, display.Thousands(y.Code), display.Thousands(y.Tests)); err != nil {
			return err
		}
	}
	return t.Flush()
}
