package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
)

// Residue returns the files that may contain erased data which no subscription accounts for, each with the reason and
// the remedy. exists reports whether the subscription with an ID exists.
func (f *Files) Residue(ctx context.Context, exists func(subscription string) bool) map[string]string {
	entries, err := os.ReadDir(f.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return map[string]string{f.Dir: "cannot be checked: " + err.Error()}
	}
	all := map[string]string{}
	for _, e := range entries {
		name := e.Name()
		if e.IsDir() || slices.ContainsFunc([]string{"-wal", "-shm", "-journal"}, func(s string) bool { return strings.HasSuffix(name, s) }) {
			continue
		}
		if reasons, err := f.residueOf(ctx, name, exists); err != nil {
			all[name] = "cannot be checked: " + err.Error()
		} else if len(reasons) > 0 {
			all[name] = strings.Join(reasons, "; ")
		}
	}
	return all
}

// residueOf returns the reasons why a file may contain erased data.
func (f *Files) residueOf(ctx context.Context, name string, exists func(subscription string) bool) (reasons []string, err error) {
	db, err := f.Reader(name)
	if err != nil {
		return nil, err
	}
	defer db.Close()
	var pending, written bool
	const state = isPurgePending + ", exists (select 1 from sqlite_schema where name = 'gesta_cursors')"
	if err := db.QueryRowContext(ctx, state).Scan(&pending, &written); err != nil || !written {
		return nil, err
	}
	if pending {
		reasons = append(reasons, "deleted rows remain in its free space until it has been vacuumed, which requires a running subscription, "+
			"free disk space, and no long-running reader")
	}
	tables, err := orphanedTables(ctx, db, exists)
	if len(tables) > 0 {
		reasons = append(reasons, "it has rows that a deleted subscription wrote to "+strings.Join(tables, ", ")+
			", from topics that are no longer known; only if they include the erased stream's data, delete that data and run VACUUM")
	}
	return reasons, err
}

// orphanedTables describes the tables that a deleted subscription has written and that no current one writes.
func orphanedTables(ctx context.Context, db *sql.DB, exists func(subscription string) bool) (orphaned []string, err error) {
	rows, err := readRows(db.QueryContext(ctx, `select distinct subscription, table_name from gesta_cursors where cursor <> x'' and (table_name = ''
		or exists (select 1 from sqlite_schema where name = table_name collate nocase)) order by table_name`))
	var current []string
	for _, row := range rows {
		id, table := row[0], row[1]
		switch live := exists(id); {
		case table == "" && !live: // custom statements, or a mirror
			orphaned = append(orphaned, "its tables")
		case live:
			current = append(current, "table "+table)
		default:
			orphaned = append(orphaned, "table "+table)
		}
	}
	return slices.DeleteFunc(slices.Compact(orphaned), func(t string) bool { return slices.Contains(current, t) }), err
}
