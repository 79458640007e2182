package kafka

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/source"
)

// typeGap is the type of the event that describes missing records. It is written to the partition's stream for records
// without a key.
const typeGap = "gesta.gap"

// hole is a range of missing records in a partition.
type hole struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// From is the first missing offset, and To is the offset after the last one. To is 0 if the end is unknown.
	From   int64  `json:"from"`
	To     int64  `json:"to,omitempty"`
	Reason string `json:"reason"`
}

const (
	reasonRecreated = "the topic was recreated or replaced"
	reasonDeleted   = "Kafka deleted them before they were read"
	reasonLost      = "they were lost in an unclean leader election, and their offsets may have been reused"
	reasonTooLarge  = "their batch exceeds the source's size limit when decompressed"
)

func (h *hole) String() string {
	which := fmt.Sprintf("partition %d, offsets from %d", h.Partition, h.From)
	if h.To > 0 {
		which = fmt.Sprintf("partition %d, offsets %d to %d", h.Partition, h.From, h.To-1)
	}
	return which + ": " + h.Reason
}

// reconcile compares the checkpoint with the topic's current state. It returns the missing ranges and moves each
// partition's position to where reading can continue. found holds the ranges that were detected while reading.
func (p *position) reconcile(topic string, x *extent, ends map[int32]int64, found map[int32]hole) (holes []hole) {
	recreated := !p.sameTopic(x)
	for _, n := range slices.Sorted(maps.Keys(p.Parts)) {
		at := p.Parts[n]
		h := hole{Topic: topic, Partition: n, From: at.Next}
		has, there := x.spans[n]
		end, known := ends[n]
		switch {
		case recreated || !there:
			h.Reason = reasonRecreated
			delete(p.Parts, n)
		case at.Next > has.end, known && end < at.Next:
			h.From, h.To, h.Reason = min(has.end, at.Next), at.Next, reasonLost
			if known {
				h.From = min(h.From, end)
			}
			p.Parts[n] = positionAt(max(h.From, has.first))
		case found[n].To >= at.Next && found[n].To > 0:
			h.From, h.To, h.Reason = found[n].From, found[n].To, found[n].Reason
			p.Parts[n] = positionAt(h.To)
		case at.Next < has.first:
			h.To, h.Reason = has.first, reasonDeleted
			p.Parts[n] = positionAt(has.first)
		default:
			continue
		}
		holes = append(holes, h)
	}
	p.Topic = x.id
	return holes
}

// sameTopic reports whether the checkpoint belongs to the current topic. It assumes so if the brokers have no topic
// IDs.
func (p *position) sameTopic(x *extent) bool { return p.Topic == "" || x.id == "" || p.Topic == x.id }

// checkPartitions returns an error if a previously read partition is missing from the brokers' metadata. This is
// usually transient, because metadata propagates with a delay.
func (p *position) checkPartitions(x *extent) error {
	for n := range p.Parts {
		if _, there := x.spans[n]; !there && x.id != "" && p.sameTopic(x) {
			return fmt.Errorf("previously read partition %d is currently missing from the brokers' metadata", n)
		}
	}
	return nil
}

// extend adds new partitions, which are read from their start, and reports whether there were any.
func (p *position) extend(x *extent) (added bool) {
	for n := range x.spans {
		if p.Parts[n] == nil {
			p.Parts[n], added = positionAt(0), true
		}
	}
	return added
}

// maxListedHoles limits the number of ranges listed in an error message.
const maxListedHoles = 5

func gap(topic string, holes []hole) error {
	named := []string{}
	for i := range holes[:min(len(holes), maxListedHoles)] {
		named = append(named, holes[i].String())
	}
	if more := len(holes) - maxListedHoles; more > 0 {
		named = append(named, fmt.Sprintf("and %d more", more))
	}
	return &source.Gap{Message: fmt.Sprintf("records of topic %s are missing: %s", topic, strings.Join(named, "; "))}
}

// event returns the event that records the missing range in the log.
func (h *hole) event(target string) source.Event {
	data, _ := json.Marshal(h) // cannot fail: it contains only strings and numbers
	return source.Event{Topic: target, Key: kafka.Key(nil, h.Partition), Type: typeGap, Data: data}
}
