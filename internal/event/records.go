package event

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Kind identifies the contents of a record in a log entry. An entry holds one or more commits, each of which becomes
// visible atomically. The last record of each commit has the EndOfCommit flag.
//
// An entry's data is a prelude followed by commits. A commit consists of its command, reply, actions (reserved) and
// snapshots, in that order, followed by its events. A settings entry has the settings in place of commits.
//
// A commit can carry a snapshot of its first stream after the last event. Since feature level 3, that can be preceded
// by one snapshot for each earlier event, in revision order. Since feature level 8, a commit can begin with a
// transaction record in place of the command and reply. It can then have snapshots of every stream, in stream order.
//
//	kind  record    payload
//	1     prelude   format u8 = 1 | term u64 | first offset u64 | events u32 | recorded i64 (29 bytes)
//	2     event     a canonically encoded gesta.v1.RecordedEvent, exactly as readers receive it
//	3     command   format u8 = 1 | digest 32 bytes | topic | key | id (each: length uvarint, bytes) |
//	                streams uvarint | for each stream: events uvarint
//	4     settings  format u8 = 1 | shard u32 | history u64 | segment bytes i64 | id window events u64 |
//	                id window i64 ns | limits version u32 | cluster id (length uvarint, bytes)
//	5     reply     format u8 = 1 | content type | type | data (each: length uvarint, bytes)
//	6     actions   reserved for follow-up actions that a commit requests
//	7     state     format u8 = 1 | revision u64 | version u32 | topic | key | type | content type | data
//	                (each: length uvarint, bytes)
//	8     removal   format u8 = 1 | settings (length uvarint, payload of kind 4) | first retained entry |
//	                first retained offset |
//	                losses: count | for each: topic (length, bytes), newest offset, floor, closed |
//	                listed: count | for each: segment, removal |
//	                lists: count | for each: segment, flags u8, offsets
//	                (all numbers uvarint; see Removal and offsetsAsBits)
//	9               reserved
//	10    transaction
//	                format u8 = 1 | digest 32 bytes | id (length uvarint, bytes) | last offset uvarint |
//	                commands uvarint | for each: revision uvarint, events uvarint, has reply uvarint, reply as in kind 5
//
// Fixed-width numbers are little-endian. A record with a reserved kind or a newer format must not be skipped: the
// reader stops with errs.Unsupported.
type Kind uint8

// The kinds that this version writes and reads.
const (
	KindPrelude  Kind = 1
	KindEvent    Kind = 2
	KindCommand  Kind = 3
	KindSettings Kind = 4
	KindReply    Kind = 5
	KindState    Kind = 7
	KindRemoval  Kind = 8

	KindTransaction Kind = 10

	// EndOfCommit is set in the kind of a commit's last record.
	EndOfCommit Kind = 0x80
	// EndOfSegment is set in the kind of a removal record that requires files to be rewritten. It ends the segment, so
	// that the segment is sealed soon.
	EndOfSegment Kind = 0x40
)

// Base returns the kind without the EndOfCommit and EndOfSegment flags.
func (k Kind) Base() Kind { return k &^ (EndOfCommit | EndOfSegment) }

// EndsCommit reports whether the record is its commit's last.
func (k Kind) EndsCommit() bool { return k&EndOfCommit != 0 }

// String returns the kind's name for use in messages.
func (k Kind) String() string {
	switch k.Base() {
	case KindPrelude:
		return "prelude"
	case KindEvent:
		return "event"
	case KindCommand:
		return "command"
	case KindSettings:
		return "settings"
	case KindReply:
		return "reply"
	case KindState:
		return "state"
	case KindRemoval:
		return "removal"
	case KindTransaction:
		return "transaction"
	}
	return fmt.Sprintf("kind %d", uint8(k.Base()))
}

// recordFormat is the version of the payloads below.
const recordFormat = 1

// PreludeSize is the length of a prelude's payload. It is fixed, so the prelude can be filled in after the events that
// follow it are known.
const PreludeSize = 1 + 8 + 8 + 4 + 8

// Prelude records the shard state against which an entry was validated, so that replicas can verify it when they apply
// the entry.
type Prelude struct {
	// Term is the Raft term of the leader that validated the entry.
	Term uint64
	// FirstOffset is the offset of the entry's first event.
	FirstOffset uint64
	// Events is the number of events in the entry.
	Events uint32
	// Recorded is the recorded time of all its events, in Unix nanoseconds.
	Recorded int64
}

// AppendPrelude appends PreludeSize bytes to dst.
func AppendPrelude(dst []byte, p *Prelude) []byte {
	dst = append(dst, recordFormat)
	dst = binary.LittleEndian.AppendUint64(dst, p.Term)
	dst = binary.LittleEndian.AppendUint64(dst, p.FirstOffset)
	dst = binary.LittleEndian.AppendUint32(dst, p.Events)
	return binary.LittleEndian.AppendUint64(dst, uint64(p.Recorded))
}

// DecodePrelude decodes the output of AppendPrelude. The error is errs.Corrupt, or errs.Unsupported for a newer format.
func DecodePrelude(b []byte) (Prelude, error) {
	r := payloadReader{b: b, kind: KindPrelude}
	r.format()
	p := Prelude{Term: r.u64(), FirstOffset: r.u64(), Events: r.u32(), Recorded: int64(r.u64())}
	return p, r.end()
}

// Command records a commit's command ID. It lets the shard recognize a duplicate command and return the original
// outcome, which it rebuilds from the events that follow.
type Command struct {
	// Topic and Key identify the commit's first stream, which is the scope of ID.
	Topic, Key, ID []byte
	// Digest is Commit.Digest. A command that reuses the ID with a different digest is rejected.
	Digest [32]byte
	// Events is the number of events for each stream, in commit order. The events follow in the same order.
	Events []uint32
}

// AppendCommand appends the payload to dst.
func AppendCommand(dst []byte, c *Command) []byte {
	dst = append(dst, recordFormat)
	dst = append(dst, c.Digest[:]...)
	for _, part := range [][]byte{c.Topic, c.Key, c.ID} {
		dst = append(binary.AppendUvarint(dst, uint64(len(part))), part...)
	}
	dst = binary.AppendUvarint(dst, uint64(len(c.Events)))
	for _, n := range c.Events {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	return dst
}

// DecodeCommand decodes the output of AppendCommand. Topic, Key and ID alias b. The error is errs.Corrupt, or
// errs.Unsupported for a newer format.
func DecodeCommand(b []byte) (Command, error) {
	r := payloadReader{b: b, kind: KindCommand}
	r.format()
	var c Command
	copy(c.Digest[:], r.take(len(c.Digest)))
	c.Topic, c.Key, c.ID = r.bytes(), r.bytes(), r.bytes()
	if n := r.uvarint(uint64(len(r.b))); n > 0 { // each count takes at least one byte
		c.Events = make([]uint32, n)
	}
	for i := range c.Events {
		c.Events[i] = uint32(r.uvarint(math.MaxUint32))
	}
	if err := r.end(); err != nil {
		return Command{}, err
	}
	return c, nil
}

// Settings are the parameters that validation depends on. They are stored in the log so that all replicas reach the
// same results, and they apply from the next entry on.
type Settings struct {
	// Cluster is the cluster ID.
	Cluster []byte
	Shard   uint32
	// History is generated randomly when the shard is created, and again on a forced recovery or a restore. It is never
	// 0.
	History uint64
	// SegmentBytes is the segment size of the shard's log.
	SegmentBytes int64
	// IDWindowEvents and IDWindow define the deduplication window, which ends when either is exceeded.
	IDWindowEvents uint64
	IDWindow       time.Duration
	// LimitsVersion is the version of the limits that validation depends on.
	LimitsVersion uint32
}

// AppendSettings appends the payload to dst.
func AppendSettings(dst []byte, s *Settings) []byte {
	dst = append(dst, recordFormat)
	dst = binary.LittleEndian.AppendUint32(dst, s.Shard)
	dst = binary.LittleEndian.AppendUint64(dst, s.History)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(s.SegmentBytes))
	dst = binary.LittleEndian.AppendUint64(dst, s.IDWindowEvents)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(s.IDWindow))
	dst = binary.LittleEndian.AppendUint32(dst, s.LimitsVersion)
	return append(binary.AppendUvarint(dst, uint64(len(s.Cluster))), s.Cluster...)
}

// DecodeSettings decodes the output of AppendSettings and does not alias b. The error is errs.Corrupt, or
// errs.Unsupported for a newer format.
func DecodeSettings(b []byte) (Settings, error) {
	r := payloadReader{b: b, kind: KindSettings}
	r.format()
	s := Settings{Shard: r.u32(), History: r.u64(), SegmentBytes: int64(r.u64()), IDWindowEvents: r.u64(), IDWindow: time.Duration(r.u64())}
	s.LimitsVersion = r.u32()
	s.Cluster = append([]byte(nil), r.bytes()...)
	return s, r.end()
}

// AppendReply appends the payload to dst.
func AppendReply(dst []byte, p *Payload) []byte {
	dst = append(dst, recordFormat)
	return appendPayload(dst, p)
}

// DecodeReply decodes the output of AppendReply. Data aliases b. The error is errs.Corrupt, or errs.Unsupported for a
// newer format.
func DecodeReply(b []byte) (Payload, error) {
	r := payloadReader{b: b, kind: KindReply}
	r.format()
	p := r.payload()
	return p, r.end()
}

// appendPayload appends a payload's content type, type and data, each preceded by its length.
func appendPayload(dst []byte, p *Payload) []byte {
	dst = append(binary.AppendUvarint(dst, uint64(len(p.ContentType))), p.ContentType...)
	dst = append(binary.AppendUvarint(dst, uint64(len(p.Type))), p.Type...)
	return append(binary.AppendUvarint(dst, uint64(len(p.Data))), p.Data...)
}

// payload reads the output of appendPayload. Data aliases the input.
func (r *payloadReader) payload() Payload {
	return Payload{ContentType: string(r.bytes()), Type: string(r.bytes()), Data: r.bytes()}
}

// SnapshotRecord is a snapshot record: an entity's state together with its stream and revision.
type SnapshotRecord struct {
	Topic, Key []byte
	Revision   uint64
	State
}

// AppendSnapshot appends the payload to dst.
func AppendSnapshot(dst []byte, c *SnapshotRecord) []byte {
	dst = append(dst, recordFormat)
	dst = binary.LittleEndian.AppendUint64(dst, c.Revision)
	dst = binary.LittleEndian.AppendUint32(dst, c.Version)
	dst = append(binary.AppendUvarint(dst, uint64(len(c.Topic))), c.Topic...)
	dst = append(binary.AppendUvarint(dst, uint64(len(c.Key))), c.Key...)
	return appendPayload(dst, &c.Payload)
}

// DecodeSnapshot decodes the output of AppendSnapshot. Topic, Key and Data alias b. The error is errs.Corrupt, or
// errs.Unsupported for a newer format.
func DecodeSnapshot(b []byte) (SnapshotRecord, error) {
	r := payloadReader{b: b, kind: KindState}
	r.format()
	c := SnapshotRecord{Revision: r.u64()}
	c.Version, c.Topic, c.Key = r.u32(), r.bytes(), r.bytes()
	c.Payload = r.payload()
	if err := r.end(); err != nil {
		return SnapshotRecord{}, err
	}
	return c, nil
}

// payloadReader decodes a record's payload sequentially. After the first failure all reads return zero, and end returns
// the error.
type payloadReader struct {
	b    []byte
	kind Kind
	err  error
}

// fail records an errs.Corrupt error, unless there is an earlier error, and discards the remaining bytes.
func (r *payloadReader) fail(format string, args ...any) {
	if r.err == nil {
		r.err = errs.New(errs.Corrupt, "%s record "+format, append([]any{r.kind}, args...)...)
	}
	r.b = nil
}

// format reads the format byte and fails unless this version supports it.
func (r *payloadReader) format() {
	if b := r.take(1); len(b) == 1 && b[0] > recordFormat {
		r.b, r.err = nil, errs.New(errs.Unsupported, "%s record has format %d, but this version supports %d; run the version that wrote it or a newer one", r.kind, b[0], recordFormat)
	} else if len(b) == 1 && b[0] == 0 {
		r.fail("has invalid format 0")
	}
}

// take reads the next n bytes without copying them.
func (r *payloadReader) take(n int) []byte {
	if r.err != nil || n > len(r.b) {
		r.fail("is truncated")
		return nil
	}
	b := r.b[:n:n]
	r.b = r.b[n:]
	return b
}

func (r *payloadReader) u32() uint32 {
	if b := r.take(4); b != nil {
		return binary.LittleEndian.Uint32(b)
	}
	return 0
}

func (r *payloadReader) u64() uint64 {
	if b := r.take(8); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

// uvarint reads a uvarint and fails if it exceeds maximum.
func (r *payloadReader) uvarint(maximum uint64) uint64 {
	v, n := binary.Uvarint(r.b)
	if r.err != nil || n <= 0 || v > maximum {
		r.fail("has a truncated or out-of-range number")
		return 0
	}
	r.b = r.b[n:]
	return v
}

// bytes reads a length and that many bytes, without copying them.
func (r *payloadReader) bytes() []byte {
	return r.take(int(r.uvarint(uint64(len(r.b)))))
}

// end returns the first decoding error, or an error if bytes remain.
func (r *payloadReader) end() error {
	if r.err == nil && len(r.b) > 0 {
		r.fail("has %d trailing bytes", len(r.b))
	}
	return r.err
}
