package position

import (
	"cmp"
	"math"
	"slices"
)

// List is a position in up to MaxShards shards. It is sorted by shard and has no duplicates. A List with one element
// has the same token as that Position.
type List []Position

// MaxShards is the maximum number of shards in a token.
const MaxShards = math.MaxUint8

const maxListToken = ((2+MaxShards*entrySize+checkSize)*8 + 5) / 6

// String returns the token, or "" for an empty list.
func (l List) String() string {
	if len(l) == 0 {
		return ""
	}
	return string(l.Append(nil))
}

// Append appends the token to dst. It appends nothing for an empty list.
func (l List) Append(dst []byte) []byte {
	if len(l) == 0 {
		return dst
	}
	return l[0].AppendAmong(dst, l[1:])
}

// AppendAmong appends the token for p combined with others, which must not contain p's shard. If others is empty, it is
// equivalent to Append and has the same allocation behavior.
func (p Position) AppendAmong(dst []byte, others List) []byte {
	if len(others) == 0 {
		return p.Append(dst)
	}
	b := append(make([]byte, 0, 2+(1+len(others))*entrySize+checkSize), version, byte(1+len(others)))
	placed := false
	for _, o := range others {
		if !placed && p.Shard < o.Shard {
			b, placed = p.appendEntry(b), true
		}
		b = o.appendEntry(b)
	}
	if !placed {
		b = p.appendEntry(b)
	}
	return seal(dst, b)
}

// ParseList parses a token for any number of shards. Errors wrap ErrMalformed or ErrVersion.
func ParseList(token string) (List, error) {
	if len(token) > maxListToken {
		return nil, malformed(token)
	}
	raw, err := encoding.DecodeString(token)
	if err != nil {
		return nil, malformed(token)
	}
	b, err := open(token, raw)
	if err != nil {
		return nil, err
	}
	n, b := int(b[1]), b[2:]
	l := make(List, 0, min(n, len(b)))
	for range n {
		p, rest, ok := parseEntry(b)
		if !ok || len(l) > 0 && p.Shard <= l[len(l)-1].Shard {
			return nil, malformed(token)
		}
		l, b = append(l, p), rest
	}
	if n == 0 || len(b) > 0 {
		return nil, malformed(token)
	}
	return l, nil
}

// In returns the position in a shard, and whether the list has one.
func (l List) In(shard uint32) (Position, bool) {
	i, ok := slices.BinarySearchFunc(l, shard, func(p Position, shard uint32) int { return cmp.Compare(p.Shard, shard) })
	if !ok {
		return Position{}, false
	}
	return l[i], true
}
