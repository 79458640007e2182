package retention

import "slices"

// ViewProgress reports that a view's files on one node contain nothing that the removal records of a shard up to UpTo have
// removed from its topic. Without a topic, it describes files that may contain any.
type ViewProgress struct {
	View  string `json:"view"`
	Topic string `json:"topic"`
	Shard uint32 `json:"shard"`
	UpTo  uint64 `json:"up_to"`
	// History is that of the log to which UpTo refers, or 0 if it is unknown. A recovery reuses entry indexes.
	History uint64 `json:"history,omitempty"`
	// AnyTopicUpTo replaces Shard and UpTo if Topic is empty. Release 0.5 ignores it.
	AnyTopicUpTo map[uint32]uint64 `json:"any_topic_up_to,omitempty"`
}

// mayBeIn reports whether the files of a view may contain the erased events.
func (f *eraseResult) mayBeIn(v ViewProgress) bool {
	if v.Topic == "" {
		return v.AnyTopicUpTo[f.Shard] < max(f.Removal, 1)
	}
	if v.Shard != f.Shard {
		return false
	}
	if v.History != 0 && f.History != 0 && v.History != f.History {
		return v.Topic == f.Topic || v.View == "" // the dropped tables also determine AnyTopicUpTo
	}
	return v.Topic == f.Topic && v.UpTo < f.Removal
}

// viewHolders returns the nodes whose views may still contain the erased events, except those that are listed already. A
// node needs no replica to maintain views.
func (o *clusterState) viewHolders(f *eraseResult, listed []Holder) (holders []Holder) {
	for _, node := range o.viewNodes[f.Topic] {
		if slices.ContainsFunc(listed, func(h Holder) bool { return h.Name == node }) {
			continue
		}
		there, answers := o.files[node]
		i := slices.IndexFunc(there.Views, f.mayBeIn)
		switch {
		case !answers:
			holders = append(holders, Holder{HolderNode, node, "unreachable; it will erase the events from its views when it returns"})
		case i >= 0 && there.Views[i].View != "":
			holders = append(holders, Holder{HolderNode, node, "view " + there.Views[i].View + " is being updated; see gesta views describe"})
		case i >= 0:
			holders = append(holders, Holder{HolderNode, node, "the files of its views are being cleared"})
		}
	}
	return holders
}
