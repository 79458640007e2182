// Package limits defines the configurable limits, each with its default, range and rationale. The configuration, the
// documentation and request validation all derive from Table, so each limit is defined once.
//
// All sizes are in bytes. A request that exceeds a limit fails with too_large (or busy, for queues) and the limit's
// name.
package limits

import (
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Sizes in bytes.
const (
	KiB = 1 << 10
	MiB = 1 << 20
	GiB = 1 << 30
)

// Limits holds a value for every limit. Table describes the fields. Start from Default.
type Limits struct {
	EventBytes       int
	CommitBytes      int
	CommitEvents     int
	CommitStreams    int
	EntryBytes       int
	KeyBytes         int
	TopicBytes       int
	IDBytes          int
	TypeBytes        int
	MetadataEntries  int
	MetadataBytes    int
	Tags             int
	TagBytes         int
	StateBytes       int
	ReplyBytes       int
	SegmentBytes     int64
	UncommittedBytes int64
	InFlightBytes    int64
	Shards           int
	Topics           int
	HeadsCacheBytes  int64
	BlockCacheBytes  int64
	EntityCacheBytes int64
	IDWindowEvents   int64
	IDWindow         time.Duration
}

// The framing overhead of each event record and of the Raft entry, in addition to a commit's own bytes.
const (
	eventOverheadBytes = 64
	entryOverheadBytes = 64 * KiB
)

// GroupBytes is the maximum size of a meta group message, regardless of the limits. The group's entire state is sent in
// one message.
const GroupBytes = 32 * MiB

// Default returns the default limits.
func Default() Limits {
	var l Limits
	for _, row := range Table() {
		row.Set(&l, row.Default)
	}
	return l
}

// MaxEntryBytes returns the maximum size of a Raft entry: the largest commit, with the topic and key repeated for every
// event.
func (l *Limits) MaxEntryBytes() int64 {
	names := int64(l.CommitEvents) * int64(l.TopicBytes+l.KeyBytes+eventOverheadBytes)
	return max(int64(l.CommitBytes)+names, int64(l.EntryBytes)) + entryOverheadBytes
}

// Validate checks each limit's range and the consistency of the limits. The error is Invalid and names the limit.
func (l *Limits) Validate() error {
	for _, row := range Table() {
		v := row.Get(l)
		if row.Name == "segment_bytes" && v < row.Min && row.Min < 4*l.MaxEntryBytes() {
			return l.errSmallSegment() // the row's minimum would be refused too
		}
		if v < row.Min || v > row.Max {
			return invalidLimit(row.Name, "is %s; it must be between %s and %s", row.Text(v), row.Text(row.Min), row.Text(row.Max))
		}
	}
	return l.validateConsistency()
}

func (l *Limits) validateConsistency() error {
	switch {
	case l.EventBytes > l.CommitBytes:
		return invalidLimit("event_bytes", "is %d, more than commit_bytes (%d): such an event could never be committed; lower it, or raise commit_bytes", l.EventBytes, l.CommitBytes)
	case l.StateBytes > l.CommitBytes:
		return invalidLimit("state_bytes", "is %d, more than commit_bytes (%d): such a snapshot could never be committed; lower it, or raise commit_bytes", l.StateBytes, l.CommitBytes)
	case l.SegmentBytes < 4*l.MaxEntryBytes():
		return l.errSmallSegment()
	case l.UncommittedBytes < l.MaxEntryBytes():
		return invalidLimit("uncommitted_bytes", "is %d, less than the largest possible log entry (%d bytes), which could then never be written; raise it, or lower commit_bytes or commit_events", l.UncommittedBytes, l.MaxEntryBytes())
	case l.InFlightBytes < int64(l.CommitBytes):
		return invalidLimit("in_flight_bytes", "is %d, less than commit_bytes (%d): such a commit could never be sent; raise it, or lower commit_bytes", l.InFlightBytes, l.CommitBytes)
	}
	return nil
}

// errSmallSegment returns the error that names the smallest segment size that the other limits allow.
func (l *Limits) errSmallSegment() error {
	return invalidLimit("segment_bytes", "is %s; it must be at least %dMiB, to hold 4 of the largest log entries; "+
		"smaller segments require lower values of commit_bytes, commit_events and entry_bytes",
		byteText(l.SegmentBytes), (4*l.MaxEntryBytes()+MiB-1)/MiB)
}

func invalidLimit(name, format string, args ...any) error {
	return errs.New(errs.Invalid, "limit "+name+" "+format, args...).With("field", name)
}

// Row describes one limit. Values are bytes, counts or, for a Duration, nanoseconds.
type Row struct {
	Name              string // the name in the configuration
	Description       string
	Unit              Unit
	Default, Min, Max int64
	Reason            string
	Get               func(*Limits) int64
	Set               func(*Limits, int64)
}

// Unit is the unit of a limit's value.
type Unit string

// The units.
const (
	Bytes    Unit = "bytes"
	Count    Unit = "count"
	Duration Unit = "duration"
)

// Text formats a value in the row's unit, for example 64MiB, 4096 or 24h0m0s.
func (r Row) Text(v int64) string {
	switch r.Unit {
	case Bytes:
		return byteText(v)
	case Duration:
		return time.Duration(v).String()
	}
	return fmt.Sprint(v)
}

func byteText(v int64) string {
	for _, unit := range []struct {
		size int64
		name string
	}{{GiB, "GiB"}, {MiB, "MiB"}, {KiB, "KiB"}} {
		if v >= unit.size && v%unit.size == 0 {
			return fmt.Sprintf("%d%s", v/unit.size, unit.name)
		}
	}
	return fmt.Sprintf("%dB", v)
}
