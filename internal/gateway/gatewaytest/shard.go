package gatewaytest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/router"
)

// History is the history ID of a fake shard.
const History = 0x1234

// Log returns a router for a single-node cluster whose shards 1, 2 and so on are the given replicas.
func Log(topics router.Topics, replicas ...Replica) *router.Router {
	for i, r := range replicas {
		if s, ok := r.(*Shard); ok {
			s.number = uint32(i + 1)
		}
	}
	l := limits.Default()
	return router.New(router.Options{Cluster: singleNode(replicas), Topics: topics, Limits: &l})
}

// Replica is a stand-in for a shard's replica.
type Replica interface {
	router.Replica
	Status() *gestav1.ShardStatus
}

// singleNode is a single-node cluster, represented by its replicas.
type singleNode []Replica

func (singleNode) HasFixedLeader(uint32) bool { return true }

func (a singleNode) Shards() (numbers []uint32) {
	for i := range a {
		numbers = append(numbers, uint32(i+1))
	}
	return numbers
}

func (a singleNode) Replica(shard uint32) router.Replica      { return a[shard-1] }
func (singleNode) Leader(uint32) uint64                       { return 0 }
func (singleNode) OtherReplicas(uint32) []uint64              { return nil }
func (a singleNode) Status(shard uint32) *gestav1.ShardStatus { return a[shard-1].Status() }

// Shard is an in-memory log. It does not deduplicate by ID.
type Shard struct {
	number   uint32
	mu       sync.Mutex
	events   []recorded
	appended chan struct{}
	held     []*event.Call
	hold     bool
	fail     error
}

type recorded struct {
	topic, key, kind string
	revision         uint64
	bytes            []byte
}

// NewShard returns an empty shard.
func NewShard() *Shard { return &Shard{number: router.FirstShard, appended: make(chan struct{})} }

// Hold leaves submitted calls pending until Release is called.
func (s *Shard) Hold() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hold = true
}

// Held returns the number of pending calls.
func (s *Shard) Held() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.held)
}

// Release processes the pending calls and stops holding new ones.
func (s *Shard) Release() {
	s.mu.Lock()
	held := s.held
	s.held, s.hold = nil, false
	s.mu.Unlock()
	s.Submit(held)
}

// Fail makes every call fail with err until Fail(nil) is called.
func (s *Shard) Fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fail = err
}

// Submit processes the calls synchronously, unless the shard is on hold.
func (s *Shard) Submit(calls []*event.Call) {
	for _, c := range calls {
		if s.process(c) {
			c.Done(c)
		}
	}
}

func (s *Shard) process(c *event.Call) (done bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hold {
		s.held = append(s.held, c)
		return false
	}
	if c.Err = s.fail; c.Err == nil {
		c.Outcome, c.Err = s.commit(c.Commit)
	}
	return true
}

func (s *Shard) commit(c *event.Commit) (o event.Outcome, err error) {
	for _, a := range slices.Concat(c.Streams, c.Guards) {
		if actual := s.head(string(a.Topic), string(a.Key)).Revision; !a.Expect.Met(actual) {
			return o, errs.New(errs.Conflict, "%s/%s is at revision %d", a.Topic, a.Key, actual).With("actual", fmt.Sprint(actual)).
				With("topic", string(a.Topic)).With("key", string(a.Key))
		}
	}
	for _, a := range c.Streams {
		o.Streams = append(o.Streams, s.write(a))
	}
	o.Position = s.position(uint64(len(s.events)))
	close(s.appended)
	s.appended = make(chan struct{})
	return o, nil
}

func (s *Shard) write(a event.Append) event.StreamOutcome {
	revision, offset := s.head(string(a.Topic), string(a.Key)).Revision, uint64(len(s.events))
	o := event.StreamOutcome{FirstRevision: revision + 1, FirstOffset: offset + 1}
	for _, e := range a.Events {
		revision, offset = revision+1, offset+1
		b := eventwire.AppendRecorded(nil, e.Bytes, offset, revision, a.Topic, a.Key, int64(offset))
		s.events = append(s.events, recorded{string(a.Topic), string(a.Key), string(e.Type), revision, b})
	}
	o.LastRevision, o.LastOffset = revision, offset
	return o
}

func (s *Shard) position(offset uint64) position.Position {
	return position.Position{Shard: s.number, History: History, Offset: offset}
}

func (s *Shard) head(topic, key string) (h event.Head) {
	for i, e := range s.events {
		if e.topic == topic && e.key == key {
			h = event.Head{Revision: e.revision, Offset: uint64(i + 1), Time: int64(i + 1)}
		}
	}
	return h
}

// Head returns the end of a stream.
func (s *Shard) Head(_ context.Context, topic, key []byte) (event.Head, position.Position, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.head(string(topic), string(key)), s.position(uint64(len(s.events))), s.fail
}

// Streams lists a topic's streams.
func (s *Shard) Streams(topic, prefix, after []byte, hasAfter bool, limit int) ([]event.StreamHead, bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	heads := map[string]event.Head{}
	for _, e := range s.events {
		if e.topic == string(topic) && strings.HasPrefix(e.key, string(prefix)) && (!hasAfter || e.key > string(after)) {
			heads[e.key] = s.head(e.topic, e.key)
		}
	}
	var list []event.StreamHead
	for key, h := range heads {
		list = append(list, event.StreamHead{Key: []byte(key), Head: h})
	}
	slices.SortFunc(list, func(a, b event.StreamHead) int { return strings.Compare(string(a.Key), string(b.Key)) })
	more := len(list) > limit
	return list[:min(len(list), limit)], more, nil
}

// TopicEvents returns the number of events in a topic.
func (s *Shard) TopicEvents(topic []byte) (n uint64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.events {
		if e.topic == string(topic) {
			n++
		}
	}
	return n, nil
}

// Counts returns a histogram of a topic's events. An event's recorded time is its offset in Unix nanoseconds.
func (s *Shard) Counts(_ context.Context, topic []byte, from, to time.Time, buckets int) ([]uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	counts := make([]uint64, buckets)
	for i, e := range s.events {
		if at := time.Unix(0, int64(i+1)); e.topic == string(topic) && !at.Before(from) && at.Before(to) {
			counts[at.Sub(from)*time.Duration(buckets)/to.Sub(from)]++
		}
	}
	return counts, s.fail
}

// Status reports the shard as the leader of a single-node group.
func (s *Shard) Status() *gestav1.ShardStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	return &gestav1.ShardStatus{Shard: s.number, History: History, Role: "leader", Leader: "n1", LastOffset: uint64(len(s.events))}
}

// Running always returns true.
func (*Shard) Running() bool { return true }

// Load always fails, because the fake does not support entities.
func (*Shard) Load(context.Context, event.LoadSpec) (event.LoadResult, error) {
	return event.LoadResult{}, errs.New(errs.Unsupported, "in-memory shard does not support entities")
}

// Lookup finds no commands.
func (*Shard) Lookup(context.Context, []*event.Lookup) error { return nil }

// Command finds no command.
func (*Shard) Command(_, _, _ []byte) (o event.Outcome, digest [32]byte, ok bool, err error) {
	return o, digest, false, nil
}
