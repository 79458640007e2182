package kafka

import (
	"fmt"
	"testing"
)

// TestReconcile compares various broker states with a checkpoint whose last record is at offset 9 in epoch 2.
func TestReconcile(t *testing.T) {
	for name, c := range map[string]struct {
		id    string
		has   span
		ends  map[int32]int64
		found map[int32]missingRange
		want  string // the missing ranges and the resulting position
	}{
		"all is there":                 {"t", span{0, 10}, map[int32]int64{0: 10}, nil, "[] 10"},
		"more has come":                {"t", span{0, 20}, map[int32]int64{0: 20}, nil, "[] 10"},
		"what was read is gone":        {"t", span{10, 20}, map[int32]int64{0: 20}, nil, "[] 10"},
		"retention has passed":         {"t", span{12, 20}, map[int32]int64{0: 20}, nil, "[10-12] 12"},
		"the epoch ended before":       {"t", span{0, 20}, map[int32]int64{0: 7}, nil, "[7-10] 7"},
		"it ended, and all is gone":    {"t", span{8, 20}, map[int32]int64{0: 7}, nil, "[7-10] 8"},
		"the epoch is forgotten":       {"t", span{0, 20}, nil, nil, "[] 10"},
		"the topic ends before":        {"t", span{0, 4}, nil, nil, "[4-10] 4"},
		"both":                         {"t", span{0, 4}, map[int32]int64{0: 3}, nil, "[3-10] 3"},
		"another record at its place":  {"t", span{0, 20}, nil, map[int32]missingRange{0: {From: 9, To: 10}}, "[9-10] 10"},
		"a batch that cannot be read":  {"t", span{0, 20}, nil, map[int32]missingRange{0: {From: 10, To: 15}}, "[10-15] 15"},
		"what was found is over":       {"t", span{0, 20}, nil, map[int32]missingRange{0: {From: 5, To: 8}}, "[] 10"},
		"recreated":                    {"u", span{0, 20}, map[int32]int64{0: 20}, nil, "[10-0] 0"},
		"brokers that have no ids":     {"", span{0, 20}, nil, nil, "[] 10"},
		"brokers without ids, shorter": {"", span{0, 5}, nil, nil, "[5-10] 5"},
	} {
		p := checkpoint{Topic: "t", Partitions: map[int32]*partitionPos{0: {Next: 10, Last: 9, Epoch: 2}}}
		x := extent{id: c.id, spans: map[int32]span{0: c.has}}
		missing := []string{}
		for _, h := range p.reconcile("topic", &x, c.ends, c.found) {
			missing = append(missing, fmt.Sprintf("%d-%d", h.From, h.To))
		}
		p.extend(&x)
		if got := fmt.Sprint(missing, " ", p.Partitions[0].Next); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
	p := checkpoint{Topic: "t", Partitions: map[int32]*partitionPos{0: positionAt(0), 1: positionAt(0)}}
	for id, known := range map[string]bool{"t": false, "u": true, "": true} {
		if err := p.checkPartitions(&extent{id: id, spans: map[int32]span{0: {}}}); (err == nil) != known {
			t.Errorf("topic %q with a missing partition: %v", id, err)
		}
	}
}
