package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// searchStepBytes limits the text that one statement of a build indexes, unless it is that of one row.
const searchStepBytes = 64 << 10

// searchIndex implements tableIndex for the full-text table. A build fills a second one, and then renames it.
type searchIndex struct {
	t       *table
	columns []string
}

func (x searchIndex) id() string { return "search " + quoteAll(x.columns) }

func (x searchIndex) source(d *definition) string {
	name, _ := x.t.names(d)
	return name
}

func (x searchIndex) name(d *definition) string {
	_, search := x.t.names(d)
	return search
}

func (x searchIndex) sortKey() []string { return []string{"rowid"} }

// isStored returns false for an index that an earlier release built with SQLite's own tokenizer.
func (x searchIndex) isStored(f *file) (bool, error) {
	const sql = "select instr(sql, ?) from sqlite_schema where name = ?"
	at, err := f.integer(sql, tokenizerOption, unquote(x.name(&x.t.def)))
	return at > 0, err
}

func (x searchIndex) create(f *file, d *definition) error {
	search := x.name(d)
	return f.conn.Exec(x.declare(search) + copyToSearch(x.source(d), search, x.columns) + ";" + x.triggers(d))
}

// declare returns the statements that create an empty full-text table with a quoted name.
func (x searchIndex) declare(search string) string {
	return markTokenizer + ";" + CreateSearch(search, x.columns) + ";" +
		"insert into " + search + " (" + search + ", rank) values ('secure-delete', 1);"
}

// triggers returns the statements that create the table's triggers. They only list the changed rows, and indexChanges
// indexes them together, because FTS5 writes a segment for each statement that a trigger runs.
func (x searchIndex) triggers(d *definition) string {
	var differs []string
	for _, c := range x.columns {
		differs = append(differs, fmt.Sprintf("old.%[1]s is not new.%[1]s collate binary", sqlite.Quote(c)))
	}
	trigger := func(operation, when, row string) string {
		return fmt.Sprintf("create trigger %s after %s on %s when %s begin insert into %s values (%s.rowid); end;",
			x.t.internal(" "+operation), operation, x.source(d), when, x.t.internal(" unindexed"), row)
	}
	return trigger("insert", "1", "new") + trigger("update", strings.Join(differs, " or "), "new") +
		trigger("delete", "1", "old")
}

func (x searchIndex) drop(c *schemaChange, d *definition) error {
	if err := c.dropTriggers(x.t.id); err != nil {
		return err
	}
	return c.drop(d, "table", x.name(d))
}

// createHidden also creates the table of rows that an earlier release expects.
func (x searchIndex) createHidden(f *file, h *hiddenTable) error {
	return f.conn.Exec(x.declare(h.internal(resource.SearchSuffix)) + x.t.declare(ofRows, h.internal("")))
}

func (x searchIndex) adopt(f *file, d *definition, h *hiddenTable) error {
	return f.conn.Exec("alter table " + h.internal(resource.SearchSuffix) + " rename to " + x.name(d) + ";" + x.triggers(d))
}

func (x searchIndex) openHidden(f *file, h *hiddenTable) (indexWriter, error) {
	return x.writer(f, h.internal(resource.SearchSuffix), h.internal(" unindexed")), nil
}

func (x searchIndex) writer(f *file, search, changed string) searchWriter {
	return searchWriter{f: f, columns: x.columns, rows: x.t.name(), search: search, changed: changed}
}

// searchWriter implements indexWriter for a searchIndex.
type searchWriter struct {
	f       *file
	columns []string
	// These are the quoted names of the view's table, the full-text table and the triggers' list.
	rows, search, changed string
}

func (w searchWriter) add(rowids []int64) (n int, err error) {
	measure := "select total(octet_length(" + strings.Join(quoteEach(w.columns), ")) + total(octet_length(") + "))" +
		" from " + w.rows + " where rowid = ?"
	for total := int64(0); n < len(rowids) && total < searchStepBytes; n++ {
		bytes, err := w.f.integer(measure, rowids[n])
		if err != nil {
			return 0, err
		}
		total += bytes
	}
	indexed := sqlite.Quote(unquote(w.search) + "_docsize")
	isMissing := " where rowid between ? and ? and rowid not in (select id from " + indexed + ")"
	return n, w.f.exec(copyToSearch(w.rows, w.search, w.columns)+isMissing, rowids[0], rowids[n-1])
}

func (w searchWriter) update() error {
	isChanged := " where rowid in (select id from " + w.changed + ")"
	if err := w.f.exec("delete from " + w.search + isChanged); err != nil {
		return err
	}
	return w.f.exec(copyToSearch(w.rows, w.search, w.columns) + isChanged)
}

// CreateSearch returns the statement that creates an empty full-text table with a quoted name.
func CreateSearch(search string, columns []string) string {
	declared := quoteAll(columns)
	if !slices.Contains(columns, "key") {
		declared += ", key unindexed"
	}
	return "create virtual table " + search + " using fts5(" + declared + ", " + tokenizerOption + ")"
}

// copyToSearch returns the statement that adds all rows to the full-text table.
func copyToSearch(name, search string, columns []string) string {
	list := "rowid, " + quoteAll(columns)
	if !slices.Contains(columns, "key") {
		list += ", key"
	}
	return "insert into " + search + " (" + list + ") select " + list + " from " + name
}
