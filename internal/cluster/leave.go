package cluster

import (
	"math"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/shard"
)

// leftFor is how long a shard has done without the replica here, and has had all that it shall have, before the replica's log is given up. By
// then all others know that it is gone, and none asks for its vote any more.
const leftFor = 30 * time.Second

// A shard that moves is wished elsewhere at once, and its group follows: until it has, it may need the replica that shall go, and without it
// have no majority. So that replica stays open, and is opened again when the node was restarted meanwhile.

// closeShards closes replicas that have moved elsewhere, once their group's leader says that it does without them. That a replica has applied
// its own removal is not enough: the others may not have heard yet that it is decided, and still need its word. What is left of their folders
// remembers what they promised, should they come back; see forsake.
func (h *Host) closeShards() {
	for number := range h.locals() {
		sh, known := h.meta.Shard(number)
		if !known || h.isClaimed(number) || slices.Contains(sh.Replicas, h.id.Replica) || !h.dismissed(number) {
			continue
		}
		h.o.Logger.Info("shard replica moved to another node", "shard", number)
		if err := h.takeOut(number); err != nil {
			h.o.Logger.Error("failed to close shard", "shard", number, "error", err)
		}
	}
}

// remains tells that a replica which shall not be here, and is not open, is one that its group still counts.
func (h *Host) remains(number uint32) bool {
	if h.left[number] || !slices.Contains(h.identity().Groups, number) {
		return false
	}
	o := h.o.Shard(number)
	conf, err := replica.ReadConf(o.FS, o.Dir)
	if err != nil {
		return false
	}
	counts, dismissed := conf.Counts(h.id.Replica), h.dismissed(number)
	if _, led := h.leadersWord(number); !led && !counts { // those who shall lead it may not know yet that they do without this one
		return h.o.Clock.Now().Sub(h.opening) > 2*silentAfter
	}
	h.left[number] = dismissed && !counts
	return !dismissed
}

// dismissed tells that the group's leader counts the replica here no more, who may have missed the word of that: it gets no other.
func (h *Host) dismissed(number uint32) bool {
	rs, known := h.leadersWord(number)
	return known && !slices.ContainsFunc(rs, func(r ReplicaHealth) bool { return r.Node == h.o.Self.Node })
}

// forsaken is a shard whose replica has moved elsewhere, while all that it shall have are there.
type forsaken struct {
	since time.Time // zero: the log here was given up
	upTo  uint64    // where the newest log ended then
}

// forsake gives up the logs of replicas that have moved elsewhere, for their space.
func (h *Host) forsake() {
	for _, number := range h.identity().Groups {
		f, waits := h.forsaken[number]
		oldest, newest, complete := h.elsewhere(number)
		switch {
		case !complete:
			delete(h.forsaken, number)
		case !waits:
			h.forsaken[number] = forsaken{h.o.Clock.Now(), newest}
		case !f.since.IsZero() && oldest >= f.upTo && h.o.Clock.Now().Sub(f.since) > leftFor && h.claim(number):
			h.forsaken[number] = forsaken{} // once is enough, until it has been here again
			h.running.Go(func() { h.giveUp(number) })
		}
	}
}

// elsewhere tells where the logs of a shard's replicas end, and whether these are all that it shall have, and none is here.
func (h *Host) elsewhere(number uint32) (oldest, newest uint64, complete bool) {
	s, known := h.meta.Shard(number)
	rs, led := h.leadersWord(number)
	if !known || !led || h.Local(number) != nil || len(rs) != len(s.Replicas) {
		return 0, 0, false
	}
	oldest = math.MaxUint64
	for _, r := range rs {
		if r.Node == h.o.Self.Node || !r.Active || !slices.ContainsFunc(s.Replicas, func(id uint64) bool { return h.name(id) == r.Node }) {
			return 0, 0, false
		}
		oldest, newest = min(oldest, r.Match), max(newest, r.Match)
	}
	return oldest, newest, true
}

func (h *Host) giveUp(number uint32) {
	defer h.unclaim(number)
	gone, err := shard.Leave(h.shardOptions(number))
	if err != nil {
		h.o.Logger.Warn("failed to delete the directory of a moved shard; retrying at the next start", "shard", number, "error", err)
	} else if gone {
		h.o.Logger.Info("deleted the directory of a moved shard", "shard", number)
	}
}
