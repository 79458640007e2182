package derived

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/source"
)

// cursor is how far a derived topic came. Its JSON is what the log keeps.
type cursor struct {
	At map[part]place `json:"at,omitempty"`
	// Refused counts the events of type gesta.refused, Unanswered those for which a condition had no answer.
	Refused    uint64 `json:"refused,omitempty"`
	Unanswered uint64 `json:"unanswered,omitempty"`
	// Run counts how often everything was read anew: results get other ids each time.
	Run int `json:"run,omitempty"`
	// Resume is how a person wants it to go on after a gap.
	Resume string `json:"resume,omitempty"`
}

func parseCursor(at source.Cursor) (c cursor, err error) {
	if len(at) > 0 {
		err = json.Unmarshal(at, &c)
	}
	if c.At == nil {
		c.At = map[part]place{}
	}
	return c, err
}

// part is what a scope has in a shard. As a text it is the shard's number, behind that of the scope and a slash
// unless this is the first.
type part struct {
	scope int
	shard uint32
}

func comparePart(a, b part) int {
	return cmp.Or(cmp.Compare(a.shard, b.shard), cmp.Compare(a.scope, b.scope))
}

// MarshalText writes what UnmarshalText reads.
func (p part) MarshalText() ([]byte, error) {
	var text []byte
	if p.scope > 0 {
		text = append(strconv.AppendInt(text, int64(p.scope), 10), '/')
	}
	return strconv.AppendUint(text, uint64(p.shard), 10), nil
}

// UnmarshalText reads a part.
func (p *part) UnmarshalText(text []byte) (err error) {
	scope, number, in := strings.Cut(string(text), "/")
	if !in {
		scope, number = "0", scope
	}
	if p.scope, err = strconv.Atoi(scope); err != nil {
		return err
	}
	shard, err := strconv.ParseUint(number, 10, 32)
	p.shard = uint32(shard)
	return err
}

// place is a position, behind which the results of one event may be written in part. As a text it is the position's
// token, then a slash and their number.
type place struct {
	position.Position
	done int
}

// MarshalText writes what UnmarshalText reads.
func (p place) MarshalText() ([]byte, error) {
	text := p.Position.Append(nil)
	if p.done > 0 {
		text = strconv.AppendInt(append(text, '/'), int64(p.done), 10)
	}
	return text, nil
}

// UnmarshalText reads a place.
func (p *place) UnmarshalText(text []byte) (err error) {
	token, done, in := strings.Cut(string(text), "/")
	if p.Position, err = position.Parse(token); err == nil && in {
		p.done, err = strconv.Atoi(done)
	}
	return err
}

// moved is a change of a cursor, as a merge patch. What is nil stays.
type moved struct {
	At         map[part]*place `json:"at,omitempty"`
	Refused    *uint64         `json:"refused,omitempty"`
	Unanswered *uint64         `json:"unanswered,omitempty"`
	Run        int             `json:"run,omitempty"`
	Resume     json.RawMessage `json:"resume,omitempty"` // null: it was done
}

func (m moved) patch() json.RawMessage {
	b, err := json.Marshal(m)
	if err != nil {
		panic(fmt.Sprintf("cannot encode checkpoint: %v", err)) // it has numbers and tokens alone
	}
	return b
}
