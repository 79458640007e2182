package subscription

import (
	"time"
	"unicode/utf16"
)

// Lane identifies the checkpoint that a worker advances.
type Lane struct {
	// Subscription is the ID under which the checkpoint is stored. It is generated when the subscription is created and
	// is never reused.
	Subscription string
	Shard        uint32
	Number       int // 0 if the subscription has a single lane
	// Name is the subscription's name when the lane started. It does not identify the checkpoint.
	Name string
}

// The states of a lane.
const (
	Running  = "running"
	Retrying = "retrying" // delivery is failing and being retried
	Stopped  = "stopped"  // until an operator resumes the lane
	Paused   = "paused"
	Starting = "starting"
	Ahead    = "ahead" // stopped, because the sink has events that a recovery or restore removed from the log
)

// LaneOf returns the lane of a stream key. It uses Java's String.hashCode, so that streams are partitioned as in Akka
// and Chief of State.
func LaneOf(key []byte, lanes int) int {
	hash := int32(0)
	for _, unit := range utf16.Encode([]rune(string(key))) {
		hash = 31*hash + int32(unit)
	}
	lane := int(hash) % lanes
	return max(lane, -lane)
}

// Earliest returns the earlier of two times. The zero time means never.
func Earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
