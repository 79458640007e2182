package kafka

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/source"
)

// position is what the cursor says.
type position struct {
	// Topic is the topic's id in Kafka; empty: the brokers have none.
	Topic string `json:"topic,omitempty"`
	// Parts are the partitions' places.
	Parts map[int32]*place `json:"parts,omitempty"`
	// LeftOut counts the records that have been in the source's own topic.
	LeftOut uint64 `json:"left_out,omitempty"`
	// Resume is how a person has the source go on after a gap.
	Resume string `json:"resume,omitempty"`
}

// place is where a partition is read on.
type place struct {
	// Next is the offset that comes next.
	Next int64 `json:"next"`
	// Last is the offset of the newest record that was read, Epoch that of the leader who wrote it, and Sum its checksum. Without one, Last is
	// −1.
	Last  int64  `json:"last"`
	Epoch int32  `json:"epoch"`
	Sum   uint32 `json:"sum"`
}

// placeAt is a place before which nothing was read.
func placeAt(next int64) *place { return &place{Next: next, Last: -1, Epoch: -1} }

func readPosition(at source.Cursor) (p position, err error) {
	if len(at) > 0 {
		if err = json.Unmarshal(at, &p); err != nil {
			return p, fmt.Errorf("cannot decode the source checkpoint: %w", err)
		}
	}
	if p.Parts == nil {
		p.Parts = map[int32]*place{}
	}
	return p, nil
}

// begun reports whether the source has been at work.
func (p *position) begun() bool { return len(p.Parts) > 0 }

// patch is what has changed since was, as a JSON merge patch.
func (p *position) patch(was *position) json.RawMessage {
	parts := map[int32]*place{}
	for n, at := range p.Parts {
		if old := was.Parts[n]; old == nil || *old != *at {
			parts[n] = at
		}
	}
	for n := range was.Parts {
		if p.Parts[n] == nil {
			parts[n] = nil
		}
	}
	all := map[string]any{}
	if len(parts) > 0 {
		all["parts"] = parts
	}
	if p.Topic != was.Topic {
		all["topic"] = p.Topic
	}
	if was.Resume != "" {
		all["resume"] = nil
	}
	text, _ := json.Marshal(all) // of numbers and texts, which it can always write
	return text
}

// clone has places of its own.
func (p *position) clone() position {
	c := *p
	c.Parts = make(map[int32]*place, len(p.Parts))
	for n, at := range p.Parts {
		own := *at
		c.Parts[n] = &own
	}
	return c
}

// pass notes that a record was read.
func (p *place) pass(r *kgo.Record) { p.Next, p.Last, p.Epoch = r.Offset+1, r.Offset, r.LeaderEpoch }

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// sumOf is the checksum of what stays of a record for as long as it is there: compaction may write all else anew.
func sumOf(r *kgo.Record) uint32 {
	return crc32.Update(crc32.Update(0, castagnoli, r.Key), castagnoli, r.Value)
}

// mostShown is of how many partitions the places are shown.
const mostShown = 16

// String is what `from` takes: partition:offset, with commas between them.
func (p *position) String() string {
	all := []string{}
	for _, n := range slices.Sorted(maps.Keys(p.Parts)) {
		if len(all) == mostShown {
			return strings.Join(all, ",") + fmt.Sprintf(" and %d more", len(p.Parts)-mostShown)
		}
		all = append(all, strconv.Itoa(int(n))+":"+strconv.FormatInt(p.Parts[n].Next, 10))
	}
	return strings.Join(all, ",")
}
