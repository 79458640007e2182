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

// missingRange is a range of missing records in a partition.
type missingRange struct {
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

func (h *missingRange) String() string {
	which := fmt.Sprintf("partition %d, offsets from %d", h.Partition, h.From)
	if h.To > 0 {
		which = fmt.Sprintf("partition %d, offsets %d to %d", h.Partition, h.From, h.To-1)
	}
	return which + ": " + h.Reason
}

// reconcile compares the checkpoint with the topic's current state. It returns the missing ranges and moves each
// partition's position to where reading can continue. found holds the ranges that were detected while reading.
func (p *checkpoint) reconcile(topic string, x *extent, ends map[int32]int64, found map[int32]missingRange) (ranges []missingRange) {
	recreated := !p.sameTopic(x)
	for _, n := range slices.Sorted(maps.Keys(p.Partitions)) {
		at := p.Partitions[n]
		h := missingRange{Topic: topic, Partition: n, From: at.Next}
		has, exists := x.spans[n]
		end, known := ends[n]
		switch {
		case recreated || !exists:
			h.Reason = reasonRecreated
			delete(p.Partitions, n)
		case at.Next > has.end, known && end < at.Next:
			h.From, h.To, h.Reason = min(has.end, at.Next), at.Next, reasonLost
			if known {
				h.From = min(h.From, end)
			}
			p.Partitions[n] = positionAt(max(h.From, has.first))
		case found[n].To >= at.Next && found[n].To > 0:
			h.From, h.To, h.Reason = found[n].From, found[n].To, found[n].Reason
			p.Partitions[n] = positionAt(h.To)
		case at.Next < has.first:
			h.To, h.Reason = has.first, reasonDeleted
			p.Partitions[n] = positionAt(has.first)
		default:
			continue
		}
		ranges = append(ranges, h)
	}
	p.Topic = x.id
	return ranges
}

// sameTopic reports whether the checkpoint belongs to the current topic. It assumes so if the brokers have no topic
// IDs.
func (p *checkpoint) sameTopic(x *extent) bool { return p.Topic == "" || x.id == "" || p.Topic == x.id }

// checkPartitions returns an error if a previously read partition is missing from the brokers' metadata. This is
// usually transient, because metadata propagates with a delay.
func (p *checkpoint) checkPartitions(x *extent) error {
	for n := range p.Partitions {
		if _, exists := x.spans[n]; !exists && x.id != "" && p.sameTopic(x) {
			return fmt.Errorf("previously read partition %d is currently missing from the brokers' metadata", n)
		}
	}
	return nil
}

// extend adds new partitions, which are read from their start, and reports whether there were any.
func (p *checkpoint) extend(x *extent) (added bool) {
	for n := range x.spans {
		if p.Partitions[n] == nil {
			p.Partitions[n], added = positionAt(0), true
		}
	}
	return added
}

// maxListedRanges limits the number of ranges listed in an error message.
const maxListedRanges = 5

func gap(topic string, ranges []missingRange) error {
	named := []string{}
	for i := range ranges[:min(len(ranges), maxListedRanges)] {
		named = append(named, ranges[i].String())
	}
	if more := len(ranges) - maxListedRanges; more > 0 {
		named = append(named, fmt.Sprintf("and %d more", more))
	}
	return &source.GapError{Message: fmt.Sprintf("records of topic %s are missing: %s", topic, strings.Join(named, "; "))}
}

// event returns the event that records the missing range in the log.
func (h *missingRange) event(target string) source.Event {
	data, _ := json.Marshal(h) // cannot fail: it contains only strings and numbers
	return source.Event{Topic: target, Key: kafka.StreamKey(nil, h.Partition), Type: typeGap, Data: data}
}
