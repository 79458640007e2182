package indexes

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// searchStepBytes limits the text that one statement of a build indexes, unless it is that of one row.
const searchStepBytes = 64 << 10

// searchIndex implements Index for the full-text table. A build fills a second one, and then renames it.
type searchIndex struct {
	columns []string
}

// IsSearch reports whether an index is a full-text index.
func IsSearch(x Index) bool {
	_, is := x.(searchIndex)
	return is
}

func (x searchIndex) id() string { return "search " + sqlite.QuoteList(x.columns) }

func (x searchIndex) Source(n Names) string { return n.Rows }

func (x searchIndex) sortKey() []string { return []string{"rowid"} }

func (x searchIndex) Create(db *dbfile.Conn, n Names) error {
	return db.Raw().Exec(x.declare(n.Search) + copyToSearch(n.Rows, n.Search, x.columns) + ";" + x.triggers(n))
}

// declare returns the statements that create an empty full-text table with a quoted name.
func (x searchIndex) declare(search string) string {
	return dbfile.MarkTokenizer + ";" + CreateSearch(search, x.columns) + ";" +
		"insert into " + search + " (" + search + ", rank) values ('secure-delete', 1);"
}

// triggers returns the statements that create the table's triggers. They only list the changed rows, and UpdateSearch
// indexes them together, because FTS5 writes a segment for each statement that a trigger runs.
func (x searchIndex) triggers(n Names) string {
	var differs []string
	for _, c := range x.columns {
		// The decimals 1.0 and 1.00 are equal in their own collation, but have different terms.
		differs = append(differs, fmt.Sprintf("old.%[1]s is not new.%[1]s collate binary", sqlite.Quote(c)))
	}
	trigger := func(operation, when, row string) string {
		return fmt.Sprintf("create trigger %s after %s on %s when %s begin insert into %s values (%s.rowid); end;",
			InternalName(n.ID, " "+operation), operation, n.Rows, when, InternalName(n.ID, " unindexed"), row)
	}
	return trigger("insert", "1", "new") + trigger("update", strings.Join(differs, " or "), "new") +
		trigger("delete", "1", "old")
}

func (x searchIndex) Drop(db *dbfile.Conn, n Names, dropObject DropFunc) error {
	if err := dropTriggers(db, n.ID); err != nil {
		return err
	}
	return dropObject("table", n.Search)
}

func (x searchIndex) createHidden(db *dbfile.Conn, hidden int64) error {
	return db.Raw().Exec(x.declare(hiddenSearch(hidden)))
}

func (x searchIndex) adopt(db *dbfile.Conn, n Names, hidden int64) error {
	return db.Raw().Exec("alter table " + hiddenSearch(hidden) + " rename to " + n.Search + ";" + x.triggers(n))
}

func (x searchIndex) openHidden(db *dbfile.Conn, n Names, hidden int64) (indexWriter, error) {
	changed := InternalName(hidden, " unindexed")
	return searchWriter{db: db, columns: x.columns, rows: n.Rows, search: hiddenSearch(hidden), changed: changed}, nil
}

// hiddenSearch returns the quoted name of the full-text table of a hidden table.
func hiddenSearch(hidden int64) string { return InternalName(hidden, resource.SearchSuffix) }

// UpdateSearch brings the full-text index of some columns up to date with the rows that the transaction has changed.
func UpdateSearch(db *dbfile.Conn, n Names, columns []string) error {
	if len(columns) == 0 {
		return nil
	}
	w := searchWriter{db: db, columns: columns, rows: n.Rows, search: n.Search, changed: InternalName(n.ID, " unindexed")}
	if err := w.update(); err != nil {
		return err
	}
	return db.Exec("delete from " + w.changed)
}

// searchWriter implements indexWriter for a searchIndex.
type searchWriter struct {
	db      *dbfile.Conn
	columns []string
	// These are the quoted names of the view's table, the full-text table and the triggers' list.
	rows, search, changed string
}

func (w searchWriter) add(rowids []int64) (n int, err error) {
	measure := "select total(octet_length(" + strings.Join(sqlite.QuoteEach(w.columns), ")) + total(octet_length(") + "))" +
		" from " + w.rows + " where rowid = ?"
	for total := int64(0); n < len(rowids) && total < searchStepBytes; n++ {
		bytes, err := w.db.Integer(measure, rowids[n])
		if err != nil {
			return 0, err
		}
		total += bytes
	}
	indexed := sqlite.Quote(sqlite.Unquote(w.search) + "_docsize")
	// A row that was updated since the start is already indexed, and FTS5 refuses a second row with its rowid.
	isMissing := " where rowid between ? and ? and rowid not in (select id from " + indexed + ")"
	return n, w.db.Exec(copyToSearch(w.rows, w.search, w.columns)+isMissing, rowids[0], rowids[n-1])
}

func (w searchWriter) update() error {
	isChanged := " where rowid in (select id from " + w.changed + ")"
	if err := w.db.Exec("delete from " + w.search + isChanged); err != nil {
		return err
	}
	return w.db.Exec(copyToSearch(w.rows, w.search, w.columns) + isChanged)
}

// CreateSearch returns the statement that creates an empty full-text table with a quoted name.
func CreateSearch(search string, columns []string) string {
	declared := sqlite.QuoteList(columns)
	// Results are joined to the view by key. With `search: [key]`, declaring it again would be a duplicate column.
	if !slices.Contains(columns, "key") {
		declared += ", key unindexed"
	}
	return "create virtual table " + search + " using fts5(" + declared + ", tokenize = " + sqlite.Tokenizer + ")"
}

// copyToSearch returns the statement that adds all rows to the full-text table.
func copyToSearch(name, search string, columns []string) string {
	list := "rowid, " + sqlite.QuoteList(columns)
	if !slices.Contains(columns, "key") {
		list += ", key"
	}
	return "insert into " + search + " (" + list + ") select " + list + " from " + name
}
