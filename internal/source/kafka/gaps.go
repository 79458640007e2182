package kafka

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/kafka"
	"github.com/gesta-db/gesta/internal/source"
)

// typeGap is the type of the event that stands for records which are missing. It is in the stream of the partition's records without a key.
const typeGap = "gesta.gap"

// hole is what is missing of a partition.
type hole struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// From is the first offset that is missing, To the first behind it; 0: nobody knows how many there were.
	From   int64  `json:"from"`
	To     int64  `json:"to,omitempty"`
	Reason string `json:"reason"`
}

const (
	wasAnew    = "the topic was recreated or replaced"
	wasDropped = "Kafka deleted them before they were read"
	wasLost    = "they were lost in an unclean leader election, and their offsets may have been reused"
	wasLarge   = "their batch exceeds the source's size limit when decompressed"
)

func (h *hole) String() string {
	which := fmt.Sprintf("partition %d, offsets from %d", h.Partition, h.From)
	if h.To > 0 {
		which = fmt.Sprintf("partition %d, offsets %d to %d", h.Partition, h.From, h.To-1)
	}
	return which + ": " + h.Reason
}

// mend holds the places of a cursor against what there is. It gives what is missing, and moves each place to where reading can go on. found
// are the holes that reading has found.
func (p *position) mend(topic string, x *extent, ends map[int32]int64, found map[int32]hole) (holes []hole) {
	anew := !p.of(x)
	for _, n := range slices.Sorted(maps.Keys(p.Parts)) {
		at := p.Parts[n]
		h := hole{Topic: topic, Partition: n, From: at.Next}
		has, there := x.spans[n]
		end, known := ends[n]
		switch {
		case anew || !there:
			h.Reason = wasAnew
			delete(p.Parts, n)
		case at.Next > has.end, known && end < at.Next:
			h.From, h.To, h.Reason = min(has.end, at.Next), at.Next, wasLost
			if known {
				h.From = min(h.From, end)
			}
			p.Parts[n] = placeAt(max(h.From, has.first))
		case found[n].To >= at.Next && found[n].To > 0:
			h.From, h.To, h.Reason = found[n].From, found[n].To, found[n].Reason
			p.Parts[n] = placeAt(h.To)
		case at.Next < has.first:
			h.To, h.Reason = has.first, wasDropped
			p.Parts[n] = placeAt(has.first)
		default:
			continue
		}
		holes = append(holes, h)
	}
	p.Topic = x.id
	return holes
}

// of reports whether the cursor is one of the topic that there is. Brokers without ids are believed.
func (p *position) of(x *extent) bool { return p.Topic == "" || x.id == "" || p.Topic == x.id }

// unknown names a partition that was read, and that the brokers do not have: some of them learn later than others. Nil: there is none.
func (p *position) unknown(x *extent) error {
	for n := range p.Parts {
		if _, there := x.spans[n]; !there && x.id != "" && p.of(x) {
			return fmt.Errorf("previously read partition %d is currently missing from the brokers' metadata", n)
		}
	}
	return nil
}

// extend adds the partitions that there were not: they are read from their start.
func (p *position) extend(x *extent) (added bool) {
	for n := range x.spans {
		if p.Parts[n] == nil {
			p.Parts[n], added = placeAt(0), true
		}
	}
	return added
}

// mostNamed is how many holes an error names.
const mostNamed = 5

func gap(topic string, holes []hole) error {
	named := []string{}
	for i := range holes[:min(len(holes), mostNamed)] {
		named = append(named, holes[i].String())
	}
	if more := len(holes) - mostNamed; more > 0 {
		named = append(named, fmt.Sprintf("and %d more", more))
	}
	return &source.Gap{Words: fmt.Sprintf("records of topic %s are missing: %s", topic, strings.Join(named, "; "))}
}

// eventOf says in the log what is missing.
func (h *hole) event(into string) source.Event {
	data, _ := json.Marshal(h) // of texts and numbers, which it can always write
	return source.Event{Topic: into, Key: kafka.Key(nil, h.Partition), Type: typeGap, Data: data}
}
