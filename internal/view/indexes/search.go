package indexes

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// FTS5's secure-delete misses two copies of a term. An unfinished merge keeps the pages of the inputs that it has
// exhausted. And the table NAME_search_idx separates pages by a prefix of each page's first term, which may be the whole
// term and outlives it. The layout is described at the top of SQLite's fts5_index.c.
//
// If one page ends with secret122 and the next begins with secret123, their separator is secret123. It would remain in
// the file after the erasure of that term.

// pagesPerCommit limits how long ClearSearch delays a query that waits for the writer.
const pagesPerCommit = 64

// ClearSearch removes deleted terms from the full-text table with a quoted name, in short transactions. It calls exists
// under the file lock before each, and stops once the table has been dropped or renamed.
func ClearSearch(f *dbfile.File, search string, exists func() bool) error {
	// repeat runs step in separate transactions for as long as it returns true.
	repeat := func(step func(*dbfile.Conn) (more bool, err error)) (err error) {
		for more := true; more && err == nil; {
			err = f.WithConn(func(db *dbfile.Conn) error {
				more = exists()
				if !more {
					return nil
				}
				return db.Transact(func() (err error) { more, err = step(db); return err }, db.Commit)
			})
		}
		return err
	}
	if err := repeat(func(db *dbfile.Conn) (bool, error) { return mergeSearch(db, search) }); err != nil {
		return err
	}
	after := separator{term: []byte{}}
	return repeat(func(db *dbfile.Conn) (bool, error) { return replaceSeparators(db, search, &after) })
}

// mergeSearch continues the merges of a full-text index, and reports whether there were any.
func mergeSearch(db *dbfile.Conn, search string) (worked bool, err error) {
	before, err := db.Integer("select total_changes()")
	if err != nil {
		return false, err
	}
	if err := db.Exec("insert into "+search+" ("+search+", rank) values ('merge', ?)", pagesPerCommit); err != nil {
		return false, err
	}
	after, err := db.Integer("select total_changes()")
	// The command itself counts as one change, even if there is nothing to merge.
	return after > before+1, err
}

// separator is the key of a row of NAME_search_idx.
type separator struct {
	segment int64
	term    []byte
}

// replaceSeparators makes the next separators prefixes of their pages' current first terms, and advances after.
func replaceSeparators(db *dbfile.Conn, search string, after *separator) (more bool, err error) {
	shadow := func(suffix string) string { return search[:len(search)-1] + suffix + `"` }
	type replacement struct {
		separator
		first []byte
	}
	var stale []replacement
	err = db.Query("select segid, term, (select block from "+shadow("_data")+" where id = (segid << 37) + (pgno >> 1)) from "+shadow("_idx")+
		" where (segid, term) > (?, ?) and length(term) > 0 order by segid, term limit ?", func(row *sqlite.Stmt) error {
		*after, more = separator{row.Column(0).Int(), bytes.Clone(row.Column(1).Bytes())}, true
		first, err := firstTerm(row.Column(2).Bytes())
		if err == nil && !bytes.HasPrefix(first, after.term) {
			stale = append(stale, replacement{*after, bytes.Clone(first)})
		}
		return err
	}, after.segment, after.term, pagesPerCommit)
	for i := 0; i < len(stale) && err == nil; i++ {
		s := &stale[i]
		if s.first == nil {
			err = db.Exec("delete from "+shadow("_idx")+" where segid = ? and term = ?", s.segment, s.term)
			continue
		}
		// The shortest prefix that exceeds the old separator also exceeds the terms of earlier pages. If that was
		// secret123, and the page now begins with secret200, it becomes secret2.
		n := 1
		for n < len(s.first) && bytes.HasPrefix(s.term, s.first[:n]) {
			n++
		}
		err = db.Exec("update "+shadow("_idx")+" set term = ? where segid = ? and term = ?", s.first[:n], s.segment, s.term)
	}
	return more, err
}

// firstTerm returns the first term on a page of a full-text index, or nil if the page has none or does not exist.
func firstTerm(page []byte) ([]byte, error) {
	if len(page) < 4 {
		return nil, nil
	}
	footer := int(binary.BigEndian.Uint16(page[2:]))
	if footer >= len(page) {
		return nil, nil
	}
	if offset, _ := cutVarint(page[footer:]); offset >= 4 && offset < footer {
		if size, rest := cutVarint(page[offset:footer]); size > 0 && size <= len(rest) {
			return rest[:size], nil
		}
	}
	return nil, fmt.Errorf("%w: a page of a full-text index is malformed", sqlite.ErrCorrupt)
}

// cutVarint decodes one of SQLite's big-endian varints, of up to four bytes. It returns 0 if there is none.
func cutVarint(data []byte) (n int, rest []byte) {
	for i, b := range data[:min(len(data), 4)] {
		if n = n<<7 | int(b&0x7f); b < 0x80 {
			return n, data[i+1:]
		}
	}
	return 0, nil
}
