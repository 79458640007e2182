package servecmd

import (
	"database/sql"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/demo"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
)

// The projection part of the demo: a SQLite table that a subscription keeps up to date.
const (
	demoFile  = "changes.db"
	demoTable = `kind: subscription
name: changes
topic: ` + demoTopic + `
to:
  sqlite:
    file: ` + demoFile + `
    table: changes
    upsert: {path: key, revision: revision}
    columns: {type: type, at: time, added: data.added, removed: data.removed}
`
	// demoPollInterval is how often the table is polled for a new row.
	demoPollInterval = time.Millisecond
)

// project creates the projection, waits for it to catch up, and verifies it against the replayed streams.
func (d *demoRun) project() error {
	started := time.Now()
	if _, _, err := d.server.Apply(d.Ctx, []client.Declarations{{Text: []byte(demoTable)}}); err != nil {
		return err
	}
	if err := d.server.WaitForSubscription(d.Ctx, "changes", ""); err != nil {
		return err
	}
	elapsed := time.Since(started)
	files := &sqlite.Files{Dir: d.tables}
	db, err := files.Reader(demoFile)
	if err != nil {
		return err
	}
	defer db.Close()
	has, err := d.filesOf(db)
	if err != nil {
		return err
	}
	if found := demo.Compare(has, d.files); len(found) > 0 {
		return errs.New(errs.Internal, "the projection does not match the streams: %s", found[0])
	}
	d.step("Project into SQL", "nine lines of YAML fill a SQLite table: %s rows in %s, matching the streams", display.Thousands(demo.Events), display.SecondsText(elapsed))
	if err := d.measureLatency(db); err != nil {
		return err
	}
	return d.queryProjection(db)
}

// filesOf computes the state of each file from the table, using SQL.
func (d *demoRun) filesOf(db *sql.DB) (map[string]demo.File, error) {
	rows, err := db.QueryContext(d.Ctx, `select path, sum(added - removed), count(*), type <> 'FileDeleted', max(revision) from changes group by path`)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	files := map[string]demo.File{}
	for rows.Next() {
		var path string
		var f demo.File
		var last int64 // selecting max(revision) makes SQLite take type from that row
		if err := rows.Scan(&path, &f.Lines, &f.Changes, &f.Exists, &last); err != nil {
			return nil, err
		}
		files[path] = f
	}
	return files, rows.Err()
}

// measureLatency appends an event and measures how long its row takes to appear.
func (d *demoRun) measureLatency(db *sql.DB) error {
	hello := client.Append{Topic: demoTopic, Key: "hello.md", Events: []client.Event{{Type: "FileCreated", Data: []byte(`{"added":1,"removed":0}`)}}}
	started := time.Now()
	if _, err := d.server.Append(d.Ctx, hello); err != nil {
		return err
	}
	for there := false; !there; {
		if err := db.QueryRowContext(d.Ctx, "select exists (select 1 from changes where path = ?)", hello.Key).Scan(&there); err != nil {
			return err
		}
		if !there {
			time.Sleep(demoPollInterval)
		}
	}
	d.step("Follow new events", "the row for a new event appeared %d ms after the append was sent", time.Since(started).Milliseconds()+1)
	return nil
}

// demoYears queries the lines of Go code and of tests that were added in each year.
const demoYears = `select substr(at, 1, 4),
	coalesce(sum(added) filter (where path not like '%\_test.go' escape '\'), 0),
	coalesce(sum(added) filter (where path like '%\_test.go' escape '\'), 0)
	from changes where path like '%.go' and at is not null group by 1 order by 1`

// yearTotals is one row of the result of demoYears.
type yearTotals struct {
	name        string
	code, tests uint64
}

// queryProjection runs a query that spans many streams.
func (d *demoRun) queryProjection(db *sql.DB) error {
	years, err := d.years(db)
	if err != nil {
		return err
	}
	since := len(years)
	for since > 0 && years[since-1].tests > years[since-1].code {
		since--
	}
	if since == 0 || since == len(years) {
		return errs.New(errs.Internal, "internal error: the demo's projection is wrong: in the sample repository, test lines overtake code lines in one year and stay ahead, but the yearly totals are %v", years)
	}
	d.step("Query the projection", "Since when has the project added more test lines than code lines? Since %s:", years[since].name)
	t := display.NewTable(d.Out, d.screenWidth(), display.Column{Title: "    lines of Go added in", Min: 12}, display.Column{Title: "code", Right: true}, display.Column{Title: "tests", Right: true})
	for _, y := range years[max(0, since-2):] {
		if err := t.Row("    "+y.name, display.Thousands(y.code), display.Thousands(y.tests)); err != nil {
			return err
		}
	}
	return t.Flush()
}

// years runs the query demoYears.
func (d *demoRun) years(db *sql.DB) (years []yearTotals, err error) {
	rows, err := db.QueryContext(d.Ctx, demoYears)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var y yearTotals
		if err := rows.Scan(&y.name, &y.code, &y.tests); err != nil {
			return nil, err
		}
		years = append(years, y)
	}
	return years, rows.Err()
}
