package meta

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Layout selects the shards of a new topic. At most one way of selecting them is set; the zero value selects the first
// shard.
type Layout struct {
	// Shards lists the topic's shards in partition order.
	Shards []uint32 `json:"shards,omitempty"`
	// Partitions is the number of shards. They are chosen when the command is applied.
	Partitions int `json:"partitions,omitempty"`
	// Colocate names a topic whose shards to use.
	Colocate string `json:"colocate,omitempty"`
	// AllowRecreate allows recreating a topic that was deleted with its events. An append never sets it.
	AllowRecreate bool `json:"-"`
}

// isExplicit reports whether the layout selects shards explicitly.
func (l *Layout) isExplicit() bool { return len(l.Shards) > 0 || l.Partitions > 0 || l.Colocate != "" }

// firstShard is the default shard of a topic.
const firstShard = 1

// assignShards assigns shards to a topic. The choice depends only on the state, so every replica makes the same one.
func (s *state) assignShards(t *Topic, l *Layout) error {
	shards, err := s.resolveLayout(l)
	if err != nil {
		return err
	}
	if t.Shard, t.Partitions = shards[0], nil; len(shards) > 1 {
		t.Partitions = shards
	}
	return nil
}

// resolveLayout returns the shards that a layout selects, in partition order.
func (s *state) resolveLayout(l *Layout) ([]uint32, error) {
	switch {
	case l.Colocate != "":
		other, ok := s.Topics.Get(l.Colocate)
		if !ok {
			return nil, errs.New(errs.NotFound, "--colocate: topic %s not found", l.Colocate).With("topic", l.Colocate).With("field", "colocate")
		}
		return other.shards(), nil
	case l.Partitions > 0:
		return s.leastUsedShards(l.Partitions)
	case len(l.Shards) == 0:
		return []uint32{firstShard}, nil
	}
	for i, n := range l.Shards {
		if _, ok := s.Shards[n]; !ok {
			return nil, errs.New(errs.NotFound, "shard %d not found (existing shards: %s); create the next one with gesta shards add", n, joinNumbers(slices.Sorted(maps.Keys(s.Shards)))).With("field", "shards")
		}
		if slices.Contains(l.Shards[:i], n) {
			return nil, errs.New(errs.Invalid, "shard %d is listed more than once", n).With("field", "shards")
		}
	}
	return l.Shards, nil
}

// leastUsedShards returns the n shards with the fewest topics, preferring lower numbers.
func (s *state) leastUsedShards(n int) ([]uint32, error) {
	if n > len(s.Shards) {
		return nil, errs.New(errs.Invalid, "%d partitions require as many shards, but the cluster has %d; add shards with gesta shards add", n, len(s.Shards)).With("field", "partitions")
	}
	load := s.summarize().byShard
	all := slices.Collect(maps.Keys(s.Shards))
	slices.SortFunc(all, func(a, b uint32) int { return cmp.Or(cmp.Compare(load[a].Len(), load[b].Len()), cmp.Compare(a, b)) })
	chosen := all[:n:n]
	slices.Sort(chosen)
	return chosen, nil
}

// shards returns the topic's shards in partition order.
func (t *Topic) shards() []uint32 {
	if len(t.Partitions) > 0 {
		return t.Partitions
	}
	return []uint32{t.Shard}
}

// layoutRemedy returns the advice for a topic that is on the wrong shards: to delete it if it is unused, and otherwise
// ifUsed.
func (t *Topic) layoutRemedy(ifUsed string) string {
	if t.Used {
		return ifUsed
	}
	return "the topic is unused (a handler or source creates its topics when it starts), so delete it (gesta topics delete " + t.Name + ") and apply again"
}

// joinNumbers formats a list as "1, 2 and 3".
func joinNumbers(list []uint32) string {
	text := ""
	for i, n := range list {
		switch {
		case i > 0 && i == len(list)-1:
			text += " and "
		case i > 0:
			text += ", "
		}
		text += strconv.FormatUint(uint64(n), 10)
	}
	return text
}
