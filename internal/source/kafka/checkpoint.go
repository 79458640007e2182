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

// checkpoint is the checkpoint of a Kafka source. It is stored in the log as JSON.
type checkpoint struct {
	// Topic is the Kafka topic ID, or empty if the brokers have no topic IDs.
	Topic string `json:"topic,omitempty"`
	// Partitions holds the position in each partition.
	Partitions map[int32]*partitionPos `json:"parts,omitempty"`
	// Skipped counts the records that were skipped because they originated in the target topic.
	Skipped uint64 `json:"left_out,omitempty"`
	// Undecoded counts the records that were stored in Confluent's wire format for lack of a schema registry.
	Undecoded uint64 `json:"undecoded,omitempty"`
	// Resume is the recovery mode that an operator requested after a gap.
	Resume string `json:"resume,omitempty"`
}

// partitionPos is the read position in one partition.
type partitionPos struct {
	// Next is the next offset to read.
	Next int64 `json:"next"`
	// Last is the offset of the last record read, or -1 if there is none. Epoch is that record's leader epoch, and
	// Checksum is its checksum.
	Last     int64  `json:"last"`
	Epoch    int32  `json:"epoch"`
	Checksum uint32 `json:"sum"`
}

// positionAt returns a position at the given offset with no previously read record.
func positionAt(next int64) *partitionPos { return &partitionPos{Next: next, Last: -1, Epoch: -1} }

func parseCheckpoint(at source.Checkpoint) (p checkpoint, err error) {
	if len(at) > 0 {
		if err = json.Unmarshal(at, &p); err != nil {
			return p, fmt.Errorf("cannot decode the source checkpoint: %w", err)
		}
	}
	if p.Partitions == nil {
		p.Partitions = map[int32]*partitionPos{}
	}
	return p, nil
}

// started reports whether the source has a stored position.
func (p *checkpoint) started() bool { return len(p.Partitions) > 0 }

// patch returns the changes since was, as a JSON merge patch.
func (p *checkpoint) patch(was *checkpoint) json.RawMessage {
	parts := map[int32]*partitionPos{}
	for n, at := range p.Partitions {
		if old := was.Partitions[n]; old == nil || *old != *at {
			parts[n] = at
		}
	}
	for n := range was.Partitions {
		if p.Partitions[n] == nil {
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
	text, _ := json.Marshal(all) // cannot fail: it contains only numbers and strings
	return text
}

// clone returns a deep copy.
func (p *checkpoint) clone() checkpoint {
	c := *p
	c.Partitions = make(map[int32]*partitionPos, len(p.Partitions))
	for n, at := range p.Partitions {
		copied := *at
		c.Partitions[n] = &copied
	}
	return c
}

// advance moves the position past a record.
func (p *partitionPos) advance(r *kgo.Record) {
	p.Next, p.Last, p.Epoch = r.Offset+1, r.Offset, r.LeaderEpoch
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksum returns the checksum of a record's key and value. Compaction may rewrite its other fields.
func checksum(r *kgo.Record) uint32 {
	return crc32.Update(crc32.Update(0, castagnoli, r.Key), castagnoli, r.Value)
}

// maxShown limits the number of partitions that String lists.
const maxShown = 16

// String returns comma-separated partition:offset pairs, the format that `from` accepts.
func (p *checkpoint) String() string {
	all := []string{}
	for _, n := range slices.Sorted(maps.Keys(p.Partitions)) {
		if len(all) == maxShown {
			return strings.Join(all, ",") + fmt.Sprintf(" and %d more", len(p.Partitions)-maxShown)
		}
		all = append(all, strconv.Itoa(int(n))+":"+strconv.FormatInt(p.Partitions[n].Next, 10))
	}
	return strings.Join(all, ",")
}
