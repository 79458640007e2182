package tables

import (
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// unfitSample limits the rows with errors that a commit examines.
const unfitSample = 32

// unfitColumns returns captured columns that have NULL for a value of the source database, such as NaN.
func (t *Table) unfitColumns(db *dbfile.Conn) (names []string, err error) {
	unfit := map[string]bool{}
	query := fmt.Sprintf("select key from (select _error from %s where _error is not null limit %d), json_each(_error) "+
		"where instr(value, 'does not fit')", t.Names.Rows, unfitSample)
	err = db.Raw().Query(query, func(row *sqlite.Stmt) error {
		unfit[row.Column(0).Text()] = true
		return nil
	})
	for i, c := range t.Plan.CapturedColumns() {
		if unfit[c.Name] {
			names = append(names, t.Plan.Source[i].Name)
		}
	}
	return names, err
}

// unfitAdvice returns the end of the warning about rows with errors.
func unfitAdvice(columns []string) string {
	if len(columns) == 0 {
		return ""
	}
	return fmt.Sprintf("; values such as NaN, infinity or a zero date are NULL in %.200s; "+
		"to read them, add a column with the expression data.after[%q]", strings.Join(columns, ", "), columns[0])
}
