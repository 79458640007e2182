package sqlite

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// SQL creates and drops an index only as a whole. This file reaches single b-trees instead, through imposter tables
// (https://sqlite.org/imposter.html) and by editing sqlite_schema (https://sqlite.org/lang_altertable.html#otheralter).
// SQLite does not check these operations, so the caller must keep every index that queries can use equal to its table.

// Tree is the b-tree of a table or an index. It is valid until the schema changes.
type Tree struct {
	c    *Conn
	name string
	root int64
	// collations has one element for each column of an index or a table without rowids. It is empty for other tables.
	collations []string
}

// Tree returns the b-tree of the table or index with an unquoted name. Its columns must be in ascending order.
func (c *Conn) Tree(name string) (*Tree, error) {
	t := &Tree{c: c, name: name}
	err := c.Query("select rootpage from sqlite_schema where name = ?", func(row *Stmt) error {
		t.root = row.Column(0).Int()
		return nil
	}, name)
	if err != nil {
		return nil, err
	}
	if t.root == 0 {
		return nil, fmt.Errorf("the database has no b-tree named %q", name)
	}
	err = c.Query("select coll from pragma_index_xinfo(?) order by seqno", func(row *Stmt) error {
		t.collations = append(t.collations, row.Column(0).Text())
		return nil
	}, name)
	return t, err
}

// HasPages reports whether the b-tree with an unquoted name has at least n pages that are not empty, including those of
// long values. It reads only that many.
func (c *Conn) HasPages(name string, n int) (has bool, err error) {
	err = c.Query("select 1 from dbstat where name = ? and ncell + payload > 0 limit 1 offset ?", func(*Stmt) error {
		has = true
		return nil
	}, name, n-1)
	return has, err
}

// columns returns names and declarations for the columns of an entry. They have no affinity, so values stay as they are.
func (t *Tree) columns() (names, declarations []string) {
	for i, collation := range t.collations {
		name := fmt.Sprint("c", i)
		names = append(names, name)
		declarations = append(declarations, name+" collate "+Quote(collation))
	}
	return names, declarations
}

// Entries returns the quoted name of a table whose rows are the tree's entries, and the columns that order them. For an
// index, that is an imposter table, which only this connection sees. Its last column is the rowid.
func (t *Tree) Entries() (table string, key []string, err error) {
	if len(t.collations) == 0 {
		return Quote(t.name), []string{"rowid"}, nil
	}
	c := t.c
	table = Quote(fmt.Sprint(t.name, " at ", t.root))
	key, declarations := t.columns()
	if err := c.Exec("select 1 from " + table + " limit 0"); !errors.Is(err, ErrStatement) {
		return table, key, err
	}
	main, free := c.cString("main")
	defer free()
	setImposterMode := func(mode, root int32) {
		lib.Xsqlite3_test_control(c.tls, lib.SQLITE_TESTCTRL_IMPOSTER, libc.VaList(c.scratch, c.db, main, mode, root))
	}
	setImposterMode(1, int32(t.root))
	defer setImposterMode(0, 0)
	return table, key, c.Exec(fmt.Sprintf("create table %s (%s, primary key (%s)) without rowid",
		table, strings.Join(declarations, ", "), strings.Join(key, ", ")))
}

// errEnoughPages ends the query of limitToPages.
var errEnoughPages = errors.New("enough pages have been examined")

// limitToPages lowers n to about the number of entries in the tree's first pages, but not below 1.
func (t *Tree) limitToPages(n, pages int) (int, error) {
	// A leaf precedes the pages of its long values, so its entries count only once the next leaf is reached.
	var seen, complete, pending int
	err := t.c.Query("select pagetype, ncell from dbstat where name = ?", func(row *Stmt) error {
		seen++
		if row.Column(0).Text() == "leaf" {
			complete += pending
			pending = int(row.Column(1).Int())
		}
		if seen == pages || complete >= n {
			return errEnoughPages
		}
		return nil
	}, t.name)
	if errors.Is(err, errEnoughPages) {
		return min(n, max(complete, 1)), nil
	}
	return n, err
}

// DeleteFirst deletes the tree's first n entries, or fewer if they exceed a number of pages. It deletes at least one, and
// reports whether the tree had more.
func (t *Tree) DeleteFirst(n, pages int) (more bool, err error) {
	n, err = t.limitToPages(n, pages)
	if err != nil {
		return false, err
	}
	table, key, err := t.Entries()
	if err != nil {
		return false, err
	}
	var kept []any // the first entry that remains
	list := strings.Join(key, ", ")
	err = t.c.Query("select "+list+" from "+table+" order by "+list+" limit 1 offset ?", func(row *Stmt) error {
		for i := range key {
			kept = append(kept, row.Column(i).Any())
		}
		return nil
	}, n)
	if err != nil {
		return false, err
	}
	if kept == nil {
		return false, t.c.Exec("delete from " + table)
	}
	// A comparison of row values would skip the entries with a NULL, which sorts first.
	sql := "delete from " + table + " where "
	for i, column := range key {
		if kept[i] != nil {
			if err := t.c.Exec(sql+column+" is null", kept[:i]...); err != nil {
				return false, err
			}
			if err := t.c.Exec(sql+column+" < ?", kept[:i+1]...); err != nil {
				return false, err
			}
		}
		sql += column + " is ? and "
	}
	return true, nil
}

// MoveToNew creates a table with an unquoted name and a column named key, and moves the tree's pages to it or to an index
// of it. It returns the name of their new owner, which is fit only to be emptied and dropped. The previous owner is left
// empty, and must be dropped in the same transaction.
func (t *Tree) MoveToNew(table string) (owner string, err error) {
	names, declarations := t.columns()
	owner = table
	ddl := "create table " + Quote(table) + " (" + strings.Join(slices.Insert(declarations, 0, "key"), ", ") + ")"
	if len(names) > 0 {
		owner += " entries"
		terms := strings.Join(names[:len(names)-1], ", ") // the rowid replaces the last column
		ddl += "; create index " + Quote(owner) + " on " + Quote(table) + " (" + terms + ")"
	}
	if err := t.c.Exec(ddl); err != nil {
		return "", err
	}
	empty, err := t.c.Tree(owner)
	if err != nil {
		return "", err
	}
	const swap = "update sqlite_schema set rootpage = iif(rootpage = ?1, ?2, ?1) where rootpage in (?1, ?2)"
	return owner, t.c.editSchema(swap, t.root, empty.root)
}

// MoveIndex renames an index and makes it one of another table, which must be older. The names are unquoted, and sql is
// the CREATE INDEX statement that would have produced its entries.
func (c *Conn) MoveIndex(from, to, table, sql string) error {
	return c.editSchema("update sqlite_schema set name = ?, tbl_name = ?, sql = ? where name = ?", to, table, sql, from)
}

// editSchema runs a statement that changes sqlite_schema, and has all connections load the schema again.
func (c *Conn) editSchema(sql string, args ...any) (err error) {
	var version int64
	err = c.Query("pragma schema_version", func(row *Stmt) error {
		version = row.Column(0).Int()
		return nil
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Exec("pragma writable_schema = reset")) }()
	if err := c.Exec(fmt.Sprint("pragma writable_schema = on; pragma schema_version = ", version+1)); err != nil {
		return err
	}
	return c.Exec(sql, args...)
}
