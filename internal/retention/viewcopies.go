package retention

import "slices"

// ViewProgress reports that a view's files on one node contain nothing that the removal records of a shard up to UpTo have
// removed from its topic. The zero value stands for files that are about to be deleted, and may contain any topic.
type ViewProgress struct {
	View  string `json:"view"`
	Topic string `json:"topic"`
	Shard uint32 `json:"shard"`
	UpTo  uint64 `json:"up_to"`
}

// viewHolders returns the nodes whose views may still contain the erased events, except those that are listed already. A
// node needs no replica to maintain views.
func (o *clusterState) viewHolders(f *eraseResult, listed []Holder) (holders []Holder) {
	for _, node := range o.viewNodes[f.Topic] {
		if slices.ContainsFunc(listed, func(h Holder) bool { return h.Name == node }) {
			continue
		}
		there, answers := o.files[node]
		i := slices.IndexFunc(there.Views, func(v ViewProgress) bool {
			return v.Topic == "" || v.Topic == f.Topic && v.Shard == f.Shard && v.UpTo < f.Removal
		})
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
