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

	"github.com/gesta-db/gesta/internal/kafka"
	"github.com/gesta-db/gesta/internal/subscription"
)

// place is what the topic of cursors has of a lane: a record whose value is the cursor, with the rest of the row in its
// headers. Where the streams that wait would make it large, each of them has a record of its own, whose key begins like
// the lane's.
type place struct {
	subscription.Row // without the streams in apart
	// topic is the id of the one that was written to up to here; zero: several, or none.
	topic [16]byte
	// by is who wrote the record.
	by string
	// apart are the streams that wait in records of their own, by the keys of these, if isApart.
	apart   map[string][]byte
	isApart bool
}

// The headers of a lane's record.
const (
	headerCounter = "counter"
	headerPaused  = "paused"
	headerTopic   = "topic"
	headerBy      = "by"
	headerApart   = "apart"
)

const (
	// largeCursor is what a record has at most before the streams that wait get their own, and smallCursor when they
	// come back.
	largeCursor, smallCursor = 64 << 10, 32 << 10
	// partitions are those of the topic that have cursors. Others that somebody adds stay empty.
	partitions = 8
)

// keyOf names a lane's record.
func keyOf(l subscription.Lane) string {
	return fmt.Sprintf("%s/%d/%d", l.Subscription, l.Shard, l.Number)
}

// idOf is a lane's transactional id.
func idOf(l subscription.Lane) string {
	return fmt.Sprintf("gesta-%s-%d-%d", l.Subscription, l.Shard, l.Number)
}

// partitionOf is where a lane's records are, for ever.
func partitionOf(l subscription.Lane) int32 {
	h := fnv.New32a()
	_, _ = h.Write([]byte(keyOf(l))) // never fails
	return int32(h.Sum32() % partitions)
}

// take applies a record of the topic, if it is of the lane with that key.
func (p *place) take(key string, r *kgo.Record) error {
	rest, ours := strings.CutPrefix(string(r.Key), key)
	if !ours || rest != "" && rest[0] != '/' {
		return nil
	}
	if rest != "" {
		if p.apart == nil {
			p.apart = map[string][]byte{}
		}
		if p.apart[string(r.Key)] = r.Value; r.Value == nil {
			delete(p.apart, string(r.Key))
		}
		return nil
	}
	*p = place{Row: subscription.Row{Cursor: r.Value}, apart: p.apart}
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
		case headerBy:
			p.by = value
		case headerApart:
			p.isApart = true
		}
		if err != nil {
			return fmt.Errorf("cannot parse checkpoint record %s at offset %d of partition %d: %w", key, r.Offset, r.Partition, err)
		}
	}
	return nil
}

// row gives the lane's row, with the streams that wait.
func (p *place) row() (subscription.Row, error) {
	row := p.Row
	if !p.isApart {
		return row, nil
	}
	var c subscription.Cursor
	if err := c.Fold(p.Cursor); err != nil {
		return row, err
	}
	for key, value := range p.apart {
		var h hold
		if err := json.Unmarshal(value, &h); err != nil {
			return row, fmt.Errorf("cannot parse record %s for a parked or failing stream: %w", key, err)
		}
		c.Holds[h.Place] = h.Hold
	}
	row.Cursor = c.Encode()
	return row, nil
}

// hold is a stream that waits, in a record of its own.
type hold struct {
	subscription.Place
	subscription.Hold
}

// move gives the place with the next cursor, written by somebody, and the records that make it so.
func (p *place) move(lane subscription.Lane, topic, by string, next []byte) (now *place, records []*kgo.Record, err error) {
	key := keyOf(lane)
	now = &place{Row: subscription.Row{Counter: p.Counter + 1, Cursor: next, Paused: p.Paused}, topic: p.topic, by: by}
	if now.isApart = len(next) > largeCursor || p.isApart && len(next) > smallCursor; now.isApart {
		if err := now.part(key); err != nil {
			return nil, nil, err
		}
	}
	record := func(key string, value []byte) *kgo.Record {
		r := &kgo.Record{Topic: topic, Partition: kafka.In(partitionOf(lane)), Key: []byte(key), Value: value}
		records = append(records, r)
		return r
	}
	for _, name := range slices.Sorted(maps.Keys(now.apart)) {
		if value := now.apart[name]; !bytes.Equal(value, p.apart[name]) {
			record(name, value)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.apart)) {
		if now.apart[name] == nil {
			record(name, nil)
		}
	}
	if now.Cursor == nil {
		now.Cursor = []byte{} // null would delete the record
	}
	record(key, now.Cursor).Headers = now.headers()
	return now, records, nil
}

// part takes the streams that wait out of the cursor.
func (p *place) part(key string) error {
	var c subscription.Cursor
	if err := c.Fold(p.Cursor); err != nil {
		return err
	}
	p.apart = make(map[string][]byte, len(c.Holds))
	for at, h := range c.Holds {
		value, err := json.Marshal(hold{at, h})
		if err != nil {
			return err
		}
		p.apart[fmt.Sprintf("%s/%d/%s/%s", key, at.Alone, at.Topic, at.Key)] = value
	}
	c.Holds = nil
	p.Cursor = c.Encode()
	return nil
}

func (p *place) headers() []kgo.RecordHeader {
	all := []kgo.RecordHeader{
		{Key: headerCounter, Value: strconv.AppendUint(nil, p.Counter, 10)},
		{Key: headerBy, Value: []byte(p.by)},
	}
	if p.topic != [16]byte{} {
		all = append(all, kgo.RecordHeader{Key: headerTopic, Value: hex.AppendEncode(nil, p.topic[:])})
	}
	if p.Paused {
		all = append(all, kgo.RecordHeader{Key: headerPaused, Value: []byte("true")})
	}
	if p.isApart {
		all = append(all, kgo.RecordHeader{Key: headerApart, Value: []byte("true")})
	}
	return all
}
