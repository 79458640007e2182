package retention

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/limits"
)

// Place is where a topic's streams are.
type Place struct {
	// ShardOf is the shard of a stream.
	ShardOf func(key string) uint32
	// Kafka is the topic there that has the truth of this one; empty: none has.
	Kafka string
	// Reads are the states from which handlers load its entities; nil: none is known.
	Reads *event.States
}

// Holder is who may still hold what was erased: a node, a node that was removed, a subscription, or the source of a derived topic.
type Holder struct{ Kind, Name, Reason string }

// The kinds of holders.
const (
	HolderNode         = "node"
	HolderRemovedNode  = "removed_node"
	HolderSubscription = "subscription"
	HolderSource       = "source"
)

// Reader is a subscription or the source of a derived topic, as far as it has come in a shard.
type Reader struct {
	// Kind is HolderSubscription or HolderSource.
	Kind, Name string
	Shard      uint32
	Offset     uint64
	Reads      func(topic string) bool
	// Holds reports whether it holds back a stream, since one of its events failed; nil: it holds back none.
	Holds func(topic, key string) bool
	// Remains says what it has written elsewhere that no deletion of a stream reaches, and what to do; empty: nothing, as far as that is known here.
	Remains string
}

// Answer is that of another node.
type Answer struct {
	Body []byte
	Err  error
}

// ErasureOptions is what the service is made of.
type ErasureOptions struct {
	// Topic finds one.
	Topic func(ctx context.Context, name string) (Place, error)
	// Allow waits until every member of the cluster can follow removals, or says which cannot.
	Allow func(ctx context.Context) error
	// Others asks all other nodes the same. They answer by AnswerPeer.
	Others func(ctx context.Context, method string, body []byte) []Answer
	// Replicas names the nodes that have one of each shard, and Self is this one.
	Replicas func() map[uint32][]string
	Self     string
	// ErasedUpTo says which removals the files here have followed, by shard.
	ErasedUpTo func() map[uint32]uint64
	// Removed names the nodes that were removed from the cluster.
	Removed func() []string
	// Readers are those of some shards.
	Readers func(ctx context.Context, shards []uint32) []Reader
	// TopicEvents counts those of a topic, UsersOf names the resources that name it, and DropTopic has it deleted with its events.
	TopicEvents func(ctx context.Context, topic string) (uint64, error)
	UsersOf     func(topic string) []string
	DropTopic   func(ctx context.Context, topic string) error
	Limits      *limits.Limits
}

// Erasures is the service of that name. A node answers for the shards that it leads, and asks the others for theirs.
type Erasures struct {
	gestav1.UnimplementedErasuresServer
	r *Retention
	o ErasureOptions
}

// NewErasures makes it.
func NewErasures(r *Retention, o ErasureOptions) *Erasures { return &Erasures{r: r, o: o} }

const (
	// mostWishes is how much can be asked for in one call.
	mostWishes = 1_000
	// leaderWait is how long a call waits for the leaders of all shards that it needs, and leaderRest is the rest between two tries.
	leaderWait = 15 * time.Second
	leaderRest = 50 * time.Millisecond
	// removalWait is how long a leader waits until nobody is given what goes, before it answers that it is under way.
	removalWait = 10 * time.Second
)

// found is an erasure as its shard's leader knows it.
type found struct {
	event.Erasure
	Shard uint32
	// Asked is set when there is anything to tell, Dry when nothing was removed, and Before when nothing was left to remove.
	Asked, Dry, Before bool

	offset uint64 // at which that was asked for; 0: nothing was written
}

// DeleteStream deletes one.
func (s *Erasures) DeleteStream(ctx context.Context, q *gestav1.DeleteStreamRequest) (*gestav1.DeleteStreamResponse, error) {
	all, err := s.fulfil(ctx, []wish{{Topic: q.GetTopic(), Key: q.GetKey(), Dry: q.GetDryRun(), ID: q.GetId()}})
	if err != nil {
		return nil, err
	}
	if !all[0].Asked {
		return nil, errs.New(errs.NotFound, "stream %s/%s has no events", q.GetTopic(), q.GetKey()).With("topic", q.GetTopic()).With("key", q.GetKey())
	}
	return &gestav1.DeleteStreamResponse{Erasure: message(&all[0], "", nil)}, nil
}

// Erase erases streams, or events of one.
func (s *Erasures) Erase(ctx context.Context, q *gestav1.EraseRequest) (*gestav1.EraseResponse, error) {
	wishes, err := wishesOf(q)
	if err != nil {
		return nil, err
	}
	all, err := s.fulfil(ctx, wishes)
	if err != nil {
		return nil, err
	}
	a := &gestav1.EraseResponse{}
	for i := range all {
		a.Erasures = append(a.Erasures, message(&all[i], "", nil))
	}
	return a, nil
}

func wishesOf(q *gestav1.EraseRequest) (all []wish, err error) {
	keys, ids := q.GetKeys(), q.GetEventIds()
	switch {
	case len(keys) == 0:
		return nil, errs.New(errs.Invalid, "at least one key is required").With("field", "keys")
	case len(ids) > 0 && len(keys) > 1:
		return nil, errs.New(errs.Invalid, "erasing individual events requires exactly one key, got %d", len(keys)).With("field", "event_ids")
	case max(len(keys), len(ids)) > mostWishes:
		return nil, errs.New(errs.TooLarge, "%d erasures exceed the limit of %d per request", max(len(keys), len(ids)), mostWishes)
	}
	one := wish{Topic: q.GetTopic(), Erase: true, Now: q.GetNow(), Dry: q.GetDryRun(), ID: q.GetId()}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		if id == "" {
			return nil, errs.New(errs.Invalid, "event IDs must not be empty").With("field", "event_ids")
		}
		one.Key, one.Event = keys[0], id
		all = append(all, one)
	}
	if len(ids) > 0 {
		return all, nil
	}
	for _, key := range slices.Compact(slices.Sorted(slices.Values(keys))) {
		one.Key = key
		all = append(all, one)
	}
	return all, nil
}

// fulfil brings wishes to the leaders of their shards until each has an answer.
func (s *Erasures) fulfil(ctx context.Context, wishes []wish) ([]found, error) {
	topic := wishes[0].Topic
	place, err := s.topic(ctx, topic)
	if err != nil {
		return nil, err
	}
	for i := range wishes {
		if wishes[i].Reads = place.Reads; wishes[i].Key == "" {
			return nil, errs.New(errs.Invalid, "key is required: events without a key cannot be deleted as a stream; delete the topic, or set a retention policy").With("field", "key")
		}
		if err := cmp.Or(event.CheckKey(wishes[i].Key, s.o.Limits), event.CheckID(wishes[i].ID, s.o.Limits)); err != nil {
			return nil, err
		}
	}
	if !wishes[0].Dry {
		if err := s.o.Allow(ctx); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, leaderWait)
	defer cancel()
	all := make([]found, len(wishes))
	open := make([]int, len(wishes))
	for i := range open {
		open[i] = i
	}
	for {
		some := make([]wish, len(open))
		for i, n := range open {
			some[i] = wishes[n]
		}
		answers, err := gather(ctx, s, fulfilMethod, some, s.answerWishes)
		if err != nil {
			return nil, err
		}
		open = slices.DeleteFunc(open, func(n int) bool {
			i := slices.IndexFunc(answers, func(f found) bool { return f.Key == wishes[n].Key && f.Event == wishes[n].Event })
			if i >= 0 {
				all[n] = answers[i]
			}
			return i >= 0
		})
		if len(open) == 0 {
			return all, nil
		}
		select {
		case <-time.After(leaderRest):
		case <-ctx.Done():
			return nil, errs.New(errs.NoLeader, "shard %d has no leader to delete %s/%s; retry", place.ShardOf(wishes[open[0]].Key), topic, wishes[open[0]].Key)
		}
	}
}

func (s *Erasures) topic(ctx context.Context, name string) (Place, error) {
	if err := event.CheckTopic(name); err != nil {
		return Place{}, err
	}
	place, err := s.o.Topic(ctx, name)
	if err == nil && place.Kafka != "" {
		err = errs.New(errs.Unsupported, "topic %s is Kafka-backed, so deleted events would be ingested again; delete them in Kafka with a tombstone or the topic's retention policy", name).With("topic", name)
	}
	return place, err
}

// answerWishes fulfils those whose streams this node leads. Single events go all, or none does.
func (s *Erasures) answerWishes(ctx context.Context, wishes []wish) (all []found, err error) {
	place, err := s.o.Topic(ctx, wishes[0].Topic)
	if err != nil {
		return nil, err
	}
	if wishes[0].Event != "" && !wishes[0].Dry {
		tries := slices.Clone(wishes)
		for i := range tries {
			tries[i].Dry = true
		}
		if _, err := s.fulfilHere(ctx, &place, tries); err != nil {
			return nil, err
		}
	}
	if all, err = s.fulfilHere(ctx, &place, wishes); err != nil {
		return nil, err
	}
	newest := map[uint32]uint64{}
	for i := range all {
		newest[all[i].Shard] = max(newest[all[i].Shard], all[i].offset)
	}
	ctx, cancel := context.WithTimeout(ctx, removalWait)
	defer cancel()
	for shard, offset := range newest {
		w := s.r.workers.of(shard)
		if offset == 0 || w == nil || w.erasing.await(ctx, offset) != nil {
			continue
		}
		for i := range all {
			all[i].Removed = all[i].Removed || all[i].Shard == shard
		}
	}
	return all, nil
}

// atOnce is how many wishes are fulfilled side by side: the log writes their commits together.
const atOnce = 64

// fulfilHere fulfils wishes as far as their shards are led here.
func (s *Erasures) fulfilHere(ctx context.Context, place *Place, wishes []wish) (all []found, err error) {
	var mu sync.Mutex // of what is returned
	var busy sync.WaitGroup
	began, room := s.r.o.Clock.Now(), make(chan struct{}, atOnce)
	for i := range wishes {
		q, number := &wishes[i], place.ShardOf(wishes[i].Key)
		w := s.r.workers.of(number)
		if w == nil {
			continue
		}
		room <- struct{}{}
		busy.Go(func() {
			defer func() { <-room }()
			e, offset, failed := w.fulfil(ctx, q)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case errs.CodeOf(failed) == errs.NoLeader:
			case failed != nil:
				err = cmp.Or(err, failed)
			default:
				before := !q.came && !e.Requested.IsZero() && e.Requested.Before(began)
				all = append(all, found{Erasure: e, Shard: number, Asked: e.End > 0, Dry: q.Dry, Before: before, offset: offset})
			}
		})
	}
	busy.Wait()
	return all, err
}

// The questions that nodes ask each other.
const (
	fulfilMethod = "erasures/fulfil"
	listMethod   = "erasures/list"
	filesMethod  = "erasures/files"
)

// AnswerPeer answers another node; handled is false for what is not asked of erasures.
func (s *Erasures) AnswerPeer(ctx context.Context, method string, body []byte) (answer []byte, handled bool, err error) {
	switch method {
	case fulfilMethod:
		answer, err = reply(ctx, body, s.answerWishes)
	case listMethod:
		answer, err = reply(ctx, body, s.answerList)
	case filesMethod:
		answer, err = json.Marshal(files{Node: s.o.Self, UpTo: s.o.ErasedUpTo()})
	default:
		return nil, false, nil
	}
	return answer, true, err
}

func reply[Q any](ctx context.Context, body []byte, serve func(context.Context, Q) ([]found, error)) ([]byte, error) {
	var q Q
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, errs.New(errs.Invalid, "cannot decode peer request: %w", err)
	}
	all, err := serve(ctx, q)
	if err != nil {
		return nil, err
	}
	return json.Marshal(all)
}

// gather asks this node and all others. Who cannot be reached has no answer; any other failure is the call's.
func gather[Q any](ctx context.Context, s *Erasures, method string, q Q, serve func(context.Context, Q) ([]found, error)) ([]found, error) {
	all, err := serve(ctx, q)
	if err != nil {
		return nil, err
	}
	body, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	for _, a := range s.o.Others(ctx, method, body) {
		switch errs.CodeOf(a.Err) {
		case errs.Unavailable, errs.UnknownOutcome, errs.NoLeader, errs.Unsupported:
			continue
		}
		var some []found
		if err := cmp.Or(a.Err, json.Unmarshal(a.Body, &some)); err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	return all, nil
}

func message(f *found, state string, holders []Holder) *gestav1.Erasure {
	m := &gestav1.Erasure{
		Topic: f.Topic, Key: f.Key, EventId: f.Event, State: state, Events: f.Events, Since: timeMessage(f.Since),
		Due: timeMessage(f.Due), Before: f.Before,
	}
	if f.Before {
		m.Requested = timeMessage(f.Requested)
	}
	if !f.Asked || f.Dry {
		return m
	}
	m.Requested = timeMessage(f.Requested)
	if f.Event == "" {
		m.Revision = f.End
	}
	if m.State == "" {
		if m.State = StateRequested; f.Removed {
			m.State = StateRemoved
		}
	}
	for _, h := range holders {
		m.Holders = append(m.Holders, &gestav1.ErasureHolder{Kind: h.Kind, Name: h.Name, Reason: h.Reason})
	}
	return m
}

// The states of an erasure.
const (
	StateRequested = "requested"
	StateRemoved   = "removed"
	StateErased    = "erased"
)

func timeMessage(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}
