package transport

import (
	"context"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/peer"
)

// Peer methods used by a node that runs an entity whose shard is on another node.
var (
	methodLoad   = peer.NewMethod[*peerv1.LoadQuestion, *peerv1.LoadAnswer]("shard.load")
	methodLookup = peer.NewMethod[*peerv1.LookQuestion, *peerv1.LookAnswer]("shard.look")
)

// Load reads an entity's snapshot and the events after it from the remote shard; see event.Log.
func (r *RemoteShard) Load(ctx context.Context, spec event.LoadSpec) (l event.LoadResult, err error) {
	q := &peerv1.LoadQuestion{
		Shard: r.number, Topic: spec.Topic, Key: spec.Key, AtMost: spec.MaxRevision, StateType: spec.Accept.Type, StateVersions: spec.Accept.Versions,
		Below: spec.Below, After: spec.After, Bytes: uint32(spec.MaxBytes), Barrier: spec.Barrier, StateAlone: spec.SnapshotOnly,
	}
	a, err := methodLoad.Send(ctx, r.send, q)
	if err != nil {
		return l, err
	}
	l = event.LoadResult{
		Head: headOf(a.GetHead()).Head, Base: a.GetBase(), Events: a.GetEvents(), Revision: a.GetRevision(), Position: positionOf(a.GetPlace()),
		More: a.GetMore(), Deleted: a.GetDeleted(),
	}
	if s := a.GetCarried(); s != nil {
		p := s.GetPayload()
		l.Snapshot = &event.State{Version: s.GetVersion(), Payload: event.Payload{ContentType: p.GetContentType(), Type: p.GetType(), Data: p.GetData()}}
	}
	return l, nil
}

// serveLoad is the server side of RemoteShard.Load. It limits the result so that it fits in one response.
func serveLoad(ctx context.Context, s event.Log, q *peerv1.LoadQuestion) (*peerv1.LoadAnswer, error) {
	l, err := s.Load(ctx, event.LoadSpec{
		Topic: q.GetTopic(), Key: q.GetKey(), MaxRevision: q.GetAtMost(), Accept: event.SnapshotSelector{Type: q.GetStateType(), Versions: q.GetStateVersions()},
		Below: q.GetBelow(), After: q.GetAfter(), MaxBytes: min(int(q.GetBytes()), maxBodyBytes/4), Barrier: q.GetBarrier(), SnapshotOnly: q.GetStateAlone(),
	})
	if err != nil {
		return nil, err
	}
	a := &peerv1.LoadAnswer{
		Head: streamHead(event.StreamHead{Head: l.Head}), Base: l.Base, Events: l.Events, Revision: l.Revision, Place: positionMessage(l.Position),
		More: l.More, Deleted: l.Deleted,
	}
	if c := l.Snapshot; c != nil {
		a.Carried = &peerv1.CarriedState{Version: c.Version, Payload: &peerv1.Payload{ContentType: c.ContentType, Type: c.Type, Data: c.Data}}
	}
	return a, nil
}

// Lookup fills in each lookup with the current revision of its stream and the outcomes of those of its command IDs that
// have already been committed; see event.Log.
func (r *RemoteShard) Lookup(ctx context.Context, lookups []*event.Lookup) error {
	q := &peerv1.LookQuestion{Shard: r.number, Looks: make([]*peerv1.Look, len(lookups))}
	for i, l := range lookups {
		q.Looks[i] = &peerv1.Look{Topic: l.Topic, Key: l.Key, Ids: l.IDs}
	}
	a, err := methodLookup.Send(ctx, r.send, q)
	if err != nil {
		return err
	}
	if len(a.GetLooked()) != len(lookups) {
		return malformed("a stream lookup response")
	}
	for i, got := range a.GetLooked() {
		if err := applyLookupResult(lookups[i], got); err != nil {
			return err
		}
	}
	return nil
}

// applyLookupResult validates the peer's result for one lookup and copies it into l.
func applyLookupResult(l *event.Lookup, got *peerv1.Looked) error {
	l.Head, l.Results = got.GetRevision(), nil
	for _, k := range got.GetKnown() {
		known := event.CommandResult{Index: int(k.GetPlace()), Outcome: outcomeOf(k.GetOutcome())}
		if int(k.GetPlace()) >= len(l.IDs) || len(known.Outcome.Streams) == 0 || copy(known.Digest[:], k.GetDigest()) != len(known.Digest) {
			return malformed("a command result")
		}
		l.Results = append(l.Results, known)
	}
	return nil
}

// serveLookup is the server side of RemoteShard.Lookup.
func serveLookup(ctx context.Context, s event.Log, q *peerv1.LookQuestion) (*peerv1.LookAnswer, error) {
	lookups := make([]*event.Lookup, len(q.GetLooks()))
	for i, l := range q.GetLooks() {
		lookups[i] = &event.Lookup{Topic: l.GetTopic(), Key: l.GetKey(), IDs: l.GetIds()}
	}
	if err := s.Lookup(ctx, lookups); err != nil {
		return nil, err
	}
	a := &peerv1.LookAnswer{Looked: make([]*peerv1.Looked, len(lookups))}
	for i, l := range lookups {
		a.Looked[i] = &peerv1.Looked{Revision: l.Head}
		for _, k := range l.Results {
			a.Looked[i].Known = append(a.Looked[i].Known, &peerv1.KnownCommand{Place: uint32(k.Index), Outcome: outcomeMessage(&k.Outcome), Digest: k.Digest[:]})
		}
	}
	return a, nil
}

// outcomeMessage converts the outcome of a commit to its Protobuf message.
func outcomeMessage(o *event.Outcome) *peerv1.Outcome {
	m := &peerv1.Outcome{Place: positionMessage(o.Position), Repeated: o.Duplicate, Overtaken: o.Interleaved}
	for _, s := range o.Streams {
		m.Streams = append(m.Streams, &peerv1.Written{FirstRevision: s.FirstRevision, LastRevision: s.LastRevision, FirstOffset: s.FirstOffset, LastOffset: s.LastOffset})
	}
	if p := o.Reply; p != nil {
		m.Reply = &peerv1.Payload{ContentType: p.ContentType, Type: p.Type, Data: p.Data}
	}
	return m
}

// outcomeOf converts a Protobuf message to the outcome of a commit.
func outcomeOf(m *peerv1.Outcome) event.Outcome {
	o := event.Outcome{Position: positionOf(m.GetPlace()), Duplicate: m.GetRepeated()}
	for _, s := range m.GetStreams() {
		o.Streams = append(o.Streams, event.StreamOutcome{FirstRevision: s.GetFirstRevision(), LastRevision: s.GetLastRevision(), FirstOffset: s.GetFirstOffset(), LastOffset: s.GetLastOffset()})
	}
	if p := m.GetReply(); p != nil {
		o.Reply = &event.Payload{ContentType: p.GetContentType(), Type: p.GetType(), Data: p.GetData()}
	}
	return o
}

// positionMessage converts a log position to its Protobuf message, which is named Place.
func positionMessage(p position.Position) *peerv1.Place {
	return &peerv1.Place{Shard: p.Shard, History: p.History, Offset: p.Offset}
}

// positionOf is the inverse of positionMessage.
func positionOf(p *peerv1.Place) position.Position {
	return position.Position{Shard: p.GetShard(), History: p.GetHistory(), Offset: p.GetOffset()}
}
