// Package position implements the tokens that identify a position in the log. Readers store a token and pass it back to
// resume; to them it is opaque.
//
// A token is the unpadded base64url encoding of:
//
//	byte     content
//	0        version: 1
//	1        number of shards, 1 to 255; then for each shard, in ascending order:
//	…          shard, uvarint
//	+8         history, little endian
//	…          offset, uvarint
//	last 4   CRC32C of all preceding bytes, little endian
//
// Most tokens are a [Position] in one shard. A token for a partitioned topic is a [List].
//
// String and Parse are inverses, each position has exactly one token, and changing, removing or adding any one
// character makes a token invalid. The package does not check that a position exists. The log does, and rejects a token
// from a different history.
package position

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
)

// Position is the point just after an event, so a read from it continues with the next event. Offset 0 is before the
// first event.
type Position struct {
	Shard uint32
	// History distinguishes a shard's log before and after a forced recovery or a restore.
	History uint64
	Offset  uint64
}

// The errors of Parse.
var (
	// ErrMalformed means that the string is not a token, or has been altered.
	ErrMalformed = errors.New("invalid position: copy the complete token unchanged")
	// ErrVersion means that the token is intact, but has a version that this release cannot read.
	ErrVersion = errors.New("position was created by a newer version: upgrade to read it")
	// ErrSeveral means that the token covers several shards, but a single-shard position is required.
	ErrSeveral = errors.New("position covers several shards, but a single-shard position is required")
)

const (
	version   = 1
	checkSize = 4
	// entrySize is the maximum size of one shard's entry before base64: two uvarints and the history.
	entrySize = binary.MaxVarintLen32 + 8 + binary.MaxVarintLen64
	// maxSize is the maximum size of a single-shard token before base64: version, count, entry and checksum.
	maxSize  = 2 + entrySize + checkSize
	maxToken = (maxSize*8 + 5) / 6
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	encoding   = base64.RawURLEncoding.Strict()
)

// String returns the token. The zero Position also has one.
func (p Position) String() string { return string(p.Append(make([]byte, 0, maxToken+maxSize))) }

// Append appends the token to dst. It allocates only if dst has less than 68 bytes of spare capacity: up to 39 for the
// token, and the rest as scratch space.
func (p Position) Append(dst []byte) []byte {
	dst = slices.Grow(dst, maxToken+maxSize)
	scratch := len(dst) + maxToken // past the longest token, so that the output never overwrites the input
	b := append(dst[scratch:scratch], version, 1)
	return seal(dst, p.appendEntry(b))
}

func (p Position) appendEntry(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(p.Shard))
	b = binary.LittleEndian.AppendUint64(b, p.History)
	return binary.AppendUvarint(b, p.Offset)
}

// seal adds the checksum to the raw token b, and appends its base64 encoding to dst.
func seal(dst, b []byte) []byte {
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
	return encoding.AppendEncode(dst, b)
}

// Parse parses a single-shard token. Errors wrap ErrMalformed, ErrVersion or ErrSeveral.
func Parse(token string) (Position, error) {
	var buf [maxSize + 2]byte
	if len(token) > maxToken {
		return Position{}, multiShardError(token)
	}
	n, err := encoding.Decode(buf[:], append(make([]byte, 0, maxToken), token...))
	if err != nil {
		return Position{}, malformed(token)
	}
	b, err := open(token, buf[:n])
	if err != nil {
		return Position{}, err
	}
	if b[1] != 1 {
		return Position{}, multiShardError(token)
	}
	p, rest, ok := parseEntry(b[2:])
	if !ok || len(rest) > 0 {
		return Position{}, malformed(token)
	}
	return p, nil
}

// open verifies the raw token b and returns it without the checksum. The base64 decoder skips line breaks, so it also
// compares lengths to reject such non-canonical tokens.
func open(token string, b []byte) ([]byte, error) {
	if len(b) < 2+checkSize || encoding.EncodedLen(len(b)) != len(token) {
		return nil, malformed(token)
	}
	b, check := b[:len(b)-checkSize], binary.LittleEndian.Uint32(b[len(b)-checkSize:])
	switch {
	case crc32.Checksum(b, castagnoli) != check:
		return nil, malformed(token)
	case b[0] != version:
		return nil, fmt.Errorf("%w (version %d)", ErrVersion, b[0])
	}
	return b, nil
}

// parseEntry parses one shard's entry. It rejects non-minimal varints, which would give a position a second token.
func parseEntry(b []byte) (p Position, rest []byte, ok bool) {
	shard, n := binary.Uvarint(b)
	if n <= 0 || shard > math.MaxUint32 || len(b) < n+8 {
		return p, nil, false
	}
	p.Shard = uint32(shard)
	p.History = binary.LittleEndian.Uint64(b[n:])
	offset, m := binary.Uvarint(b[n+8:])
	if m <= 0 {
		return p, nil, false
	}
	p.Offset = offset
	return p, b[n+8+m:], shortest(b[:n]) && shortest(b[n+8:n+8+m])
}

// shortest reports whether a uvarint has its minimal encoding, with no trailing zero byte.
func shortest(b []byte) bool { return len(b) == 1 || b[len(b)-1] != 0 }

// multiShardError returns ErrSeveral for a valid multi-shard token, and the parse error otherwise.
func multiShardError(token string) error {
	l, err := ParseList(token)
	if err != nil {
		return err
	}
	return fmt.Errorf("%w (%d shards)", ErrSeveral, len(l))
}

func malformed(token string) error {
	return fmt.Errorf("%w (got %.60q)", ErrMalformed, token)
}

// Compare returns -1, 0 or +1 if p is before, at or after q. ok is false if they differ in shard or history and are
// therefore not comparable.
func (p Position) Compare(q Position) (order int, ok bool) {
	switch {
	case p.Shard != q.Shard || p.History != q.History:
		return 0, false
	case p.Offset < q.Offset:
		return -1, true
	case p.Offset > q.Offset:
		return 1, true
	}
	return 0, true
}
