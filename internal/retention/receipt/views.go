package receipt

import (
	"slices"
)

// ViewProgress reports that a view's files on one node contain nothing that the removal records of a shard up to UpTo have
// removed from its topic. Without a topic, it describes files that may contain any.
type ViewProgress struct {
	View  string `json:"view"`
	Topic string `json:"topic"`
	Shard uint32 `json:"shard"`
	UpTo  uint64 `json:"up_to"`
	// History is that of the log to which UpTo refers, or 0 if it is unknown. A recovery reuses entry indexes.
	History uint64 `json:"history,omitempty"`
	// AnyTopicUpTo replaces Shard and UpTo if Topic is empty.
	AnyTopicUpTo map[uint32]uint64 `json:"any_topic_up_to,omitempty"`
	// FromEvents is set unless the table has states, which outlast their events.
	FromEvents bool `json:"from_events,omitempty"`
}

// mayBeIn reports whether the files of a view may contain the erased events.
func (f *Record) mayBeIn(v ViewProgress) bool {
	if v.Topic == "" {
		// Files of unknown content report 0. Until the erasure is due, Removal is 0 too, and must not clear them.
		return v.AnyTopicUpTo[f.Shard] < max(f.Removal, 1)
	}
	if v.Shard != f.Shard {
		return false
	}
	if v.History != 0 && f.History != 0 && v.History != f.History {
		// Suppose that a table has applied removal 1000, a recovery truncates the log, and the new erasure gets removal
		// 900. The table would seem to have applied it. A dropped table counts whatever its topic, because its 1000 is
		// also in AnyTopicUpTo, which has no history.
		return v.Topic == f.Topic || v.View == ""
	}
	return v.Topic == f.Topic && v.UpTo < f.Removal
}

// viewHolders returns the nodes whose views may still contain the erased events. A node needs no replica to
// maintain views.
func (c *Cluster) viewHolders(f *Record) (holders []Holder) {
	for _, node := range c.ViewNodes[f.Topic] {
		there, answers := c.Nodes[node]
		i := slices.IndexFunc(there.Views, f.mayBeIn)
		switch {
		case !answers:
			holders = append(holders, NewHolder(HolderNode, node, "unreachable; it will erase the events from its views when it returns"))
		case i >= 0 && there.Views[i].View != "":
			holders = append(holders, NewHolder(HolderNode, node, "view "+there.Views[i].View+" is being updated; see gesta views describe"))
		case i >= 0:
			holders = append(holders, NewHolder(HolderNode, node, "the files of its views are being cleared"))
		}
	}
	return holders
}

// RemovalMark identifies a removal record of a shard by its entry index, which a recovery reuses in another history.
type RemovalMark struct {
	History uint64 `json:"history"`
	Removal uint64 `json:"removal"`
}

// UpdatedViews returns those views of a topic's events whose files have applied the removals up to marks, by shard, on
// every node. It returns none if a node does not answer.
func (c *Cluster) UpdatedViews(topic string, views []string, marks map[uint32]RemovalMark) []string {
	updated := slices.Clone(views)
	for _, node := range c.ViewNodes[topic] {
		there, answers := c.Nodes[node]
		if !answers {
			return nil
		}
		for _, v := range there.Views {
			switch {
			case v.hasApplied(topic, marks):
			case v.View != "":
				updated = slices.DeleteFunc(updated, func(name string) bool { return name == v.View })
			case v.Topic == "" || v.Topic == topic:
				// A dropped table has no name, and may have belonged to any of the views. If v was redefined, its new
				// table can be up to date while the pages of the old one still have the removed rows.
				return nil
			}
		}
	}
	return updated
}

// hasApplied reports whether a table has only data of a topic's events that remained after the removals up to marks.
//
// That is never so for states. If a view has been redefined with with_state, its rows can come from snapshots, which
// keep what the removed events contributed.
func (v ViewProgress) hasApplied(topic string, marks map[uint32]RemovalMark) bool {
	mark, known := marks[v.Shard]
	isSameHistory := v.History == 0 || v.History == mark.History
	return known && isSameHistory && v.Topic == topic && v.FromEvents && v.UpTo >= mark.Removal
}
