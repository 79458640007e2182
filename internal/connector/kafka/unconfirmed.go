package kafka

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// unconfirmed records the transactions of one ID until a partition's last stable offset has passed them.
//
// Kafka 4.4 does not write an end marker to a partition that has no leader at the time, for example after a crash. The
// transaction then blocks the partition's readers, and takes the outcome of the ID's next marker there.
type unconfirmed struct {
	mu    sync.Mutex
	parts map[Partition][]part // oldest first
	// overridden is set if an abort has followed an unconfirmed commit in a partition, and may have ended it.
	overridden error
	// plannedCommit is the outcome that an unfinished takeover has read. The coordinator may have forgotten it since.
	plannedCommit bool
}

// maxParts limits the parts of a partition that another producer blocks. The oldest are dropped, because any later
// marker also ends them.
const maxParts = 64

// part is what a transaction has written to one partition.
type part struct {
	*transaction
	start int64 // the offset of its first record
	exact bool  // if false, a transaction that is open at start may be another producer's
}

// transaction is an outcome. It is guarded by unconfirmed.mu.
type transaction struct {
	committed bool
	endedAt   time.Time // zero until the outcome is known
	producer  *Producer // nil if a takeover has learned of the transaction from the coordinator
}

// add records the results of writing a transaction's records.
func (u *unconfirmed) add(t *transaction, results kgo.ProduceResults) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, r := range results {
		at := Partition{r.Record.Topic, r.Record.Partition}
		parts := u.parts[at]
		switch {
		case len(parts) > 0 && parts[len(parts)-1].transaction == t:
		case r.Err == nil:
			u.append(at, part{t, r.Record.Offset, true})
		case len(parts) > 0 && !isRecordError(r.Err): // it may have been written, so the earlier outcome is not the last
			u.append(at, part{t, parts[len(parts)-1].start, false})
		}
	}
}

func (u *unconfirmed) append(at Partition, p part) {
	if u.parts == nil {
		u.parts = map[Partition][]part{}
	}
	// A later start is from a topic that has since been recreated.
	parts := slices.DeleteFunc(u.parts[at], func(old part) bool { return old.start > p.start })
	u.parts[at] = append(parts[max(0, len(parts)-maxParts+1):], p)
}

// end records a transaction's outcome.
func (u *unconfirmed) end(t *transaction, committed bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	t.committed, t.endedAt = committed, time.Now()
	if committed {
		return
	}
	isCommitted := func(p part) bool { return p.committed }
	for at, parts := range u.parts {
		if parts[len(parts)-1].transaction == t && slices.ContainsFunc(parts, isCommitted) {
			u.overridden = fmt.Errorf("cannot confirm a commit in partition %d of topic %s, which an abort has followed; "+
				"no action is needed unless a broker failed shortly before %s, in which case Kafka may have discarded "+
				"the commit, and restarting the subscription writes its events again",
				at.Number, at.Topic, t.endedAt.UTC().Format(time.RFC3339))
		}
	}
}

func (u *unconfirmed) partitions() []Partition {
	return u.partitionsWith(func(part) bool { return true })
}

// partitionsWith returns the partitions that have a matching part, in order.
func (u *unconfirmed) partitionsWith(match func(part) bool) []Partition {
	u.mu.Lock()
	defer u.mu.Unlock()
	all := slices.SortedFunc(maps.Keys(u.parts), Partition.compare)
	return slices.DeleteFunc(all, func(at Partition) bool { return !slices.ContainsFunc(u.parts[at], match) })
}

// confirm deletes the parts that the last stable offsets have passed.
func (u *unconfirmed) confirm(stable map[Partition]int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for at, offset := range stable {
		u.set(at, slices.DeleteFunc(u.parts[at], func(p part) bool { return p.start < offset }))
	}
}

// truncate deletes the parts at or after a partition's end. It keeps those that follow last, which may have been
// written since the end was read.
func (u *unconfirmed) truncate(at Partition, end int64, last part) {
	u.mu.Lock()
	defer u.mu.Unlock()
	parts := u.parts[at]
	known := slices.Index(parts, last) + 1
	kept := slices.DeleteFunc(parts[:known], func(p part) bool { return p.start >= end })
	u.set(at, append(kept, parts[known:]...))
}

func (u *unconfirmed) set(at Partition, parts []part) {
	if len(parts) == 0 {
		delete(u.parts, at)
	} else {
		u.parts[at] = parts
	}
}

// find returns the newest matching part of each partition in stable. blocking means that the part starts at the
// last stable offset, which is the first offset of the oldest open transaction.
func (u *unconfirmed) find(stable map[Partition]int64, match func(p part, blocking bool) bool) map[Partition]part {
	u.mu.Lock()
	defer u.mu.Unlock()
	found := map[Partition]part{}
	for at, offset := range stable {
		for _, p := range u.parts[at] {
			if match(p, p.start == offset) {
				found[at] = p
			}
		}
	}
	return found
}

func (u *unconfirmed) isOverridden() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.overridden != nil
}

// finishTakeover forgets the planned outcome, once the coordinator has recorded it again.
func (u *unconfirmed) finishTakeover() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.plannedCommit = false
}

func (u *unconfirmed) hasPlannedCommit() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.plannedCommit
}

// markerPlan describes the markers that a takeover must write.
type markerPlan struct {
	committed bool                 // the outcome that the coordinator has recorded
	markers   map[bool][]Partition // by whether the marker is a commit
	// unrecorded has the last stable offsets of the partitions that get the coordinator's outcome.
	unrecorded map[Partition]int64
}

// plan assigns to each partition the outcome of its latest recorded transaction. If it has none, it gets the
// coordinator's outcome, provided that it is listed in written.
func (u *unconfirmed) plan(written []Partition, stable map[Partition]int64, committed bool) (markerPlan, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	plan := markerPlan{committed, map[bool][]Partition{}, map[Partition]int64{}}
	u.plannedCommit = committed
	if err := u.overridden; err != nil {
		u.overridden = nil // the next attempt proceeds
		return plan, err
	}
	outcomeOf := func(p part) bool { return p.committed || p.endedAt.IsZero() && committed }
	for _, at := range written {
		if _, isPlanned := plan.unrecorded[at]; !isPlanned && len(u.parts[at]) == 0 {
			plan.markers[committed] = append(plan.markers[committed], at)
			plan.unrecorded[at] = stable[at]
		}
	}
	for _, at := range slices.SortedFunc(maps.Keys(u.parts), Partition.compare) {
		parts := u.parts[at]
		first, commit := parts[0], outcomeOf(parts[len(parts)-1])
		differs := func(p part) bool { return outcomeOf(p) != commit }
		if first.exact && first.start == stable[at] && slices.ContainsFunc(parts, differs) {
			return plan, fmt.Errorf("partition %d of topic %s is blocked by a committed and an aborted transaction, "+
				"whose end markers Kafka has lost; run `kafka-transactions.sh --bootstrap-server BROKER abort "+
				"--topic %[2]s --partition %[1]d --start-offset %[3]d`, "+
				"and restart the subscription to write the discarded events again", at.Number, at.Topic, first.start)
		}
		plan.markers[commit] = append(plan.markers[commit], at)
	}
	return plan, nil
}

// adopt records the markers of a takeover, which can be lost too. It must follow the fencing of the previous owner,
// which could otherwise still change the outcome.
func (u *unconfirmed) adopt(plan markerPlan) {
	u.mu.Lock()
	defer u.mu.Unlock()
	last := &transaction{committed: plan.committed, endedAt: time.Now()}
	for _, parts := range u.parts {
		for _, p := range parts {
			if p.endedAt.IsZero() {
				p.committed, p.endedAt = last.committed, last.endedAt
			}
		}
	}
	for at, stable := range plan.unrecorded {
		if stable != unreadable {
			u.append(at, part{last, stable, false})
		}
	}
}
