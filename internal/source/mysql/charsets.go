package mysql

import (
	"context"
	"database/sql"
	"encoding/hex"
	"errors"
	"fmt"
	"sync"

	"github.com/go-mysql-org/go-mysql/replication"
)

// charsets caches the character sets of columns. The server itself defines each conversion, so a value has the same
// text whether it comes from the binlog or from a query.
type charsets struct {
	ctx context.Context
	sql *pool

	mu          sync.Mutex
	byCollation map[uint64]collation
	byName      map[string]*charset
}

// collation is a collation's name and character set.
type collation struct {
	name    string
	charset *charset
}

// charset converts text to UTF-8.
type charset struct {
	all           *charsets
	name          string
	maxLength     int         // bytes per character
	isUTF8        bool        // the encoding is UTF-8
	single        [256][]byte // the UTF-8 form of each single-byte character
	multiByte     bool        // bytes from 128 on can start multi-byte characters
	noSingleBytes bool        // every byte can start a multi-byte character
}

// newCharsets returns an empty cache, whose queries run under ctx.
func newCharsets(ctx context.Context, db *pool) *charsets {
	return &charsets{ctx: ctx, sql: db, byCollation: map[uint64]collation{}, byName: map[string]*charset{}}
}

// collation looks up a collation by its ID.
func (c *charsets) collation(id uint64) (found collation, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if known, ok := c.byCollation[id]; ok {
		return known, nil
	}
	var name string
	var length int
	query := "select c.collation_name, s.character_set_name, s.maxlen from information_schema.collations c join information_schema.character_sets s " +
		"on s.character_set_name = c.character_set_name where c.id = ?"
	err = c.sql.QueryRowContext(c.ctx, query, id).Scan(&found.name, &name, &length)
	if errors.Is(err, sql.ErrNoRows) { // in MariaDB, a collation can be shared by several character sets, with a separate ID for each
		query = "select c.full_collation_name, s.character_set_name, s.maxlen from information_schema.collation_character_set_applicability c join " +
			"information_schema.character_sets s on s.character_set_name = c.character_set_name where c.id = ?"
		err = c.sql.QueryRowContext(c.ctx, query, id).Scan(&found.name, &name, &length)
	}
	if err != nil {
		return found, fmt.Errorf("cannot look up the character set of collation %d: %w", id, err)
	}
	if found.charset = c.byName[name]; found.charset == nil {
		if found.charset, err = c.load(name, length); err != nil {
			return found, err
		}
		c.byName[name] = found.charset
	}
	c.byCollation[id] = found
	return found, nil
}

// load builds a charset by asking the server to convert each single byte.
func (c *charsets) load(name string, length int) (*charset, error) {
	set := &charset{all: c, name: name, maxLength: length, multiByte: length > 1}
	switch name {
	case "utf8", "utf8mb3", "utf8mb4":
		set.isUTF8 = true
		return set, nil
	case "ascii": // a column can hold other bytes, for which a query returns a question mark
		for b := range set.single {
			if set.single[b] = []byte{byte(b)}; b >= 0x80 {
				set.single[b][0] = '?'
			}
		}
		return set, nil
	case "ucs2", "utf16", "utf16le", "utf32":
		set.noSingleBytes = true
		return set, nil
	}
	for b := range set.single {
		if set.multiByte && b >= 0x80 {
			break
		}
		text, err := set.convert([]byte{byte(b)})
		if err != nil {
			return nil, err
		}
		set.single[b] = text
	}
	return set, nil
}

// convert asks the server to convert text to UTF-8.
func (c *charset) convert(text []byte) (utf8 []byte, err error) {
	err = c.all.sql.QueryRowContext(c.all.ctx, "select convert(_"+c.name+" x'"+hex.EncodeToString(text)+"' using utf8mb4)").Scan(&utf8)
	return utf8, err
}

// append appends text converted to UTF-8.
func (c *charset) append(to, text []byte) ([]byte, error) {
	if c.isUTF8 || len(text) == 0 {
		return append(to, text...), nil
	}
	if c.noSingleBytes || c.multiByte && !isASCII(text) {
		utf8, err := c.convert(text)
		return append(to, utf8...), err
	}
	for _, b := range text {
		to = append(to, c.single[b]...)
	}
	return to, nil
}

// statement returns the text of a query event in UTF-8. Text that the server cannot convert, such as a statement with
// binary literals, is returned unchanged.
func (c *charsets) statement(e *replication.QueryEvent) ([]byte, error) {
	collation := clientCollation(e.StatusVars)
	if isASCII(e.Query) || collation == 0 || collation == binaryCollation {
		return e.Query, nil
	}
	client, err := c.collation(collation)
	if err != nil {
		return nil, err
	}
	text, err := client.charset.append(nil, e.Query)
	if errorNumber(err) != 0 || err == nil && len(text) == 0 {
		return e.Query, nil
	}
	return text, err
}

// clientCollation returns the ID of the client's character set from the status variables of a query event, or 0.
func clientCollation(variables []byte) uint64 {
	const flags, sqlMode, autoIncrement, charsets, catalog = 0, 1, 3, 4, 6 // only these can precede it
	for s := (&scanner{rest: variables}); len(s.rest) > 0; {
		switch s.fixed(1) {
		case flags, autoIncrement:
			s.take(4)
		case sqlMode:
			s.take(8)
		case catalog:
			s.take(s.fixed(1))
		case charsets:
			return s.fixed(2)
		default:
			return 0
		}
	}
	return 0
}

func isASCII(text []byte) bool {
	for _, b := range text {
		if b >= 0x80 {
			return false
		}
	}
	return true
}
