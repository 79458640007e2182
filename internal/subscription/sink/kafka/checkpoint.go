package kafka

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/subscription"
)

// checkpoint is a lane's state in the checkpoint topic. It is one record with the encoded cursor as its value and the
// rest of the row in its headers. If the holds would make it too large, each hold has its own record, whose key starts
// with the lane's key.
type checkpoint struct {
	subscription.Row // excludes the holds in splitHolds
	// topic is the ID of the destination topic so far. It is zero if there are several or none.
	topic [16]byte
	// writer identifies the TxSink that wrote the record.
	writer string
	// If isSplit is set, splitHolds contains the holds that have their own records, by record key.
	splitHolds map[string][]byte
	isSplit    bool
}

// The headers of a lane's checkpoint record.
const (
	headerCounter = "counter"
	headerPaused  = "paused"
	headerTopic   = "topic"
	headerWriter  = "by"
	headerSplit   = "apart"
)

const (
	// Holds move to their own records when the cursor exceeds largeCursor, and move back when it shrinks to
	// smallCursor.
	largeCursor, smallCursor = 64 << 10, 32 << 10
	// partitions is the number of partitions that hold checkpoints. Partitions that are added later remain unused.
	partitions = 8
)

// checkpointKey returns the key of a lane's checkpoint record.
func checkpointKey(l subscription.Lane) string {
	return fmt.Sprintf("%s/%d/%d", l.Subscription, l.Shard, l.Number)
}

// transactionalID returns a lane's transactional ID.
func transactionalID(l subscription.Lane) string {
	return fmt.Sprintf("gesta-%s-%d-%d", l.Subscription, l.Shard, l.Number)
}

// partitionOf returns the partition of a lane's records. The mapping must never change.
func partitionOf(l subscription.Lane) int32 {
	h := fnv.New32a()
	_, _ = h.Write([]byte(checkpointKey(l))) // never fails
	return int32(h.Sum32() % partitions)
}

// apply applies a record of the checkpoint topic, if it belongs to the lane with the given key.
func (p *checkpoint) apply(key string, r *kgo.Record) error {
	rest, found := strings.CutPrefix(string(r.Key), key)
	if !found || rest != "" && rest[0] != '/' {
		return nil
	}
	if rest != "" {
		if p.splitHolds == nil {
			p.splitHolds = map[string][]byte{}
		}
		if p.splitHolds[string(r.Key)] = r.Value; r.Value == nil {
			delete(p.splitHolds, string(r.Key))
		}
		return nil
	}
	*p = checkpoint{Row: subscription.Row{Cursor: r.Value}, splitHolds: p.splitHolds}
	for _, h := range r.Headers {
		var err error
		switch value := string(h.Value); h.Key {
		case headerCounter:
			p.Counter, err = strconv.ParseUint(value, 10, 64)
		case headerPaused:
			p.Paused = true
		case headerTopic:
			if n, broken := hex.Decode(p.topic[:], h.Value[:min(len(h.Value), 2*len(p.topic))]); broken != nil || n < len(p.topic) {
				err = fmt.Errorf("invalid topic ID %q", value)
			}
		case headerWriter:
			p.writer = value
		case headerSplit:
			p.isSplit = true
		}
		if err != nil {
			return fmt.Errorf("cannot parse checkpoint record %s at offset %d of partition %d: %w", key, r.Offset, r.Partition, err)
		}
	}
	return nil
}

// row returns the lane's row, with all holds merged into the cursor.
func (p *checkpoint) row() (subscription.Row, error) {
	row := p.Row
	if !p.isSplit {
		return row, nil
	}
	var c subscription.Checkpoint
	if err := c.Apply(p.Cursor); err != nil {
		return row, err
	}
	for key, value := range p.splitHolds {
		var h hold
		if err := json.Unmarshal(value, &h); err != nil {
			return row, fmt.Errorf("cannot parse record %s for a parked or failing stream: %w", key, err)
		}
		c.Holds[h.HoldKey] = h.Hold
	}
	row.Cursor = c.Encode()
	return row, nil
}

// hold is the value of a record that stores a single hold.
type hold struct {
	subscription.HoldKey
	subscription.Hold
}

// advance returns the checkpoint that has next as its cursor and the given writer, and the records that store it.
func (p *checkpoint) advance(lane subscription.Lane, topic, writer string, next []byte) (now *checkpoint, records []*kgo.Record, err error) {
	key := checkpointKey(lane)
	now = &checkpoint{Row: subscription.Row{Counter: p.Counter + 1, Cursor: next, Paused: p.Paused}, topic: p.topic, writer: writer}
	if now.isSplit = len(next) > largeCursor || p.isSplit && len(next) > smallCursor; now.isSplit {
		if err := now.split(key); err != nil {
			return nil, nil, err
		}
	}
	record := func(key string, value []byte) *kgo.Record {
		r := &kgo.Record{Topic: topic, Partition: kafka.ForcePartition(partitionOf(lane)), Key: []byte(key), Value: value}
		records = append(records, r)
		return r
	}
	for _, name := range slices.Sorted(maps.Keys(now.splitHolds)) {
		if value := now.splitHolds[name]; !bytes.Equal(value, p.splitHolds[name]) {
			record(name, value)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.splitHolds)) {
		if now.splitHolds[name] == nil {
			record(name, nil)
		}
	}
	if now.Cursor == nil {
		now.Cursor = []byte{} // a null value would delete the record
	}
	record(key, now.Cursor).Headers = now.headers()
	return now, records, nil
}

// split moves the holds from the cursor to splitHolds.
func (p *checkpoint) split(key string) error {
	var c subscription.Checkpoint
	if err := c.Apply(p.Cursor); err != nil {
		return err
	}
	p.splitHolds = make(map[string][]byte, len(c.Holds))
	for at, h := range c.Holds {
		value, err := json.Marshal(hold{at, h})
		if err != nil {
			return err
		}
		p.splitHolds[fmt.Sprintf("%s/%d/%s/%s", key, at.EventRevision, at.Topic, at.Key)] = value
	}
	c.Holds = nil
	p.Cursor = c.Encode()
	return nil
}

func (p *checkpoint) headers() []kgo.RecordHeader {
	all := []kgo.RecordHeader{
		{Key: headerCounter, Value: strconv.AppendUint(nil, p.Counter, 10)},
		{Key: headerWriter, Value: []byte(p.writer)},
	}
	if p.topic != [16]byte{} {
		all = append(all, kgo.RecordHeader{Key: headerTopic, Value: hex.AppendEncode(nil, p.topic[:])})
	}
	if p.Paused {
		all = append(all, kgo.RecordHeader{Key: headerPaused, Value: []byte("true")})
	}
	if p.isSplit {
		all = append(all, kgo.RecordHeader{Key: headerSplit, Value: []byte("true")})
	}
	return all
}
