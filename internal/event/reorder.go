package event

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"

	"github.com/gesta-db/gesta/api/wire"
)

// Reordered returns a copy of the commit whose i-th stream is c.Streams[order[i]]. IDs derived from the command ID
// contain the stream's index, so they are derived again. This allows comparing the digest of a stored commit with that
// of a retry that lists its streams in another order.
func (c *Commit) Reordered(order []int) *Commit {
	reordered := *c
	reordered.Streams = make([]Append, len(order))
	for i, from := range order {
		reordered.Streams[i] = c.Streams[from]
	}
	if len(c.CommandID) == 0 {
		return &reordered
	}
	before, after := c.commandSeed(), reordered.commandSeed()
	for i, from := range order {
		s := &reordered.Streams[i]
		events := make([]Prepared, len(s.Events))
		for j, e := range s.Events {
			if bytes.Equal(e.ID, derivedID(before, from, j)) {
				e = e.withID(derivedID(after, i, j))
			}
			events[j] = e
		}
		s.Events = events
	}
	return &reordered
}

// withID returns a copy of the event with another ID, which is the first field of the canonical encoding.
func (p Prepared) withID(id []byte) Prepared {
	var f wire.Field
	rest, _ := f.Next(p.Bytes)
	b := append(appendBytes(make([]byte, 0, len(p.Bytes)+len(id)), 1, id), rest...)
	p.ID, p.Type = idAndType(b, len(id), len(p.Type))
	p.Bytes = b
	return p
}

// derivedID returns the ID for an event that has none in a commit with a command ID. It is deterministic, so a retried
// command produces the same commit.
func derivedID(seed string, stream, event int) []byte {
	return fmt.Appendf(nil, "cmd-%s-%d.%d", seed, stream, event)
}

// commandSeed returns the hash that identifies the command in derived IDs. It covers the first stream, which is the
// scope of a command ID.
func (c *Commit) commandSeed() string {
	h := sha256.New()
	for _, part := range [][]byte{c.Streams[0].Topic, c.Streams[0].Key, c.CommandID} {
		h.Write(binary.AppendUvarint(nil, uint64(len(part))))
		h.Write(part)
	}
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:16])
}
