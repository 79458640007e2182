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

// checkpoint is the checkpoint of a derived topic. It is stored in the log as JSON.
type checkpoint struct {
	At map[part]progress `json:"at,omitempty"`
	// Accepted holds each part's event.ReadRequirements.AcceptedExpiry, if it is not 0.
	Accepted map[part]uint64 `json:"accepted,omitempty"`
	// Refused counts gesta.refused events. MissingField counts events skipped because an expression read a missing
	// field.
	Refused      uint64 `json:"refused,omitempty"`
	MissingField uint64 `json:"unanswered,omitempty"`
	// Run counts resyncs. The derived events of each run get different IDs.
	Run int `json:"run,omitempty"`
	// Resume is the recovery mode that an operator requested after a gap.
	Resume string `json:"resume,omitempty"`
}

func parseCheckpoint(at source.Checkpoint) (c checkpoint, err error) {
	if len(at) > 0 {
		err = json.Unmarshal(at, &c)
	}
	if c.At == nil {
		c.At = map[part]progress{}
	}
	if c.Accepted == nil {
		c.Accepted = map[part]uint64{}
	}
	return c, err
}

// part identifies the input of one scope on one shard. Its text form is "SCOPE/SHARD", or only "SHARD" for scope 0.
type part struct {
	scope int
	shard uint32
}

func comparePart(a, b part) int {
	return cmp.Or(cmp.Compare(a.shard, b.shard), cmp.Compare(a.scope, b.scope))
}

// MarshalText implements encoding.TextMarshaler.
func (p part) MarshalText() ([]byte, error) {
	var text []byte
	if p.scope > 0 {
		text = append(strconv.AppendInt(text, int64(p.scope), 10), '/')
	}
	return strconv.AppendUint(text, uint64(p.shard), 10), nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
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

// progress is a position in a shard, plus the number of results of the next event that are already written. Its text
// form is the position token, followed by a slash and that number if it is not zero.
type progress struct {
	position.Position
	done int
}

// MarshalText implements encoding.TextMarshaler.
func (p progress) MarshalText() ([]byte, error) {
	text := p.Position.Append(nil)
	if p.done > 0 {
		text = strconv.AppendInt(append(text, '/'), int64(p.done), 10)
	}
	return text, nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *progress) UnmarshalText(text []byte) (err error) {
	token, done, in := strings.Cut(string(text), "/")
	if p.Position, err = position.Parse(token); err == nil && in {
		p.done, err = strconv.Atoi(done)
	}
	return err
}

// checkpointPatch is a JSON merge patch for a cursor. Nil fields are left unchanged.
type checkpointPatch struct {
	At           map[part]*progress `json:"at,omitempty"`
	Accepted     map[part]uint64    `json:"accepted,omitempty"`
	Refused      *uint64            `json:"refused,omitempty"`
	MissingField *uint64            `json:"unanswered,omitempty"`
	Run          int                `json:"run,omitempty"`
	Resume       json.RawMessage    `json:"resume,omitempty"` // null clears a completed request
}

func (m checkpointPatch) patch() json.RawMessage {
	b, err := json.Marshal(m)
	if err != nil {
		panic(fmt.Sprintf("cannot encode checkpoint: %v", err)) // unreachable: it contains only numbers and tokens
	}
	return b
}
