package subscription

import (
	"cmp"
	"context"
	"encoding/binary"
	"slices"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// What is asked of a subscription is asked of all nodes. Each says for which shards it has answered, so that none is
// passed over because it has no leader at the moment.

// message is a pointer to a generated one.
type message[T any] interface {
	*T
	proto.Message
}

// ofOne is a question about a subscription; an empty name stands for all.
type ofOne interface {
	proto.Message
	GetName() string
}

func answerPeer[Q any, PQ interface {
	*Q
	ofOne
}, A proto.Message](ctx context.Context, s *Server, body []byte, serve func(context.Context, PQ) (A, error)) ([]byte, error) {
	q := PQ(new(Q))
	if err := proto.Unmarshal(body, q); err != nil {
		return nil, errs.New(errs.Invalid, "malformed peer request: %w", err)
	}
	led := s.here.shardsOf(q.GetName())
	a, err := serve(ctx, q)
	if err != nil {
		return nil, err
	}
	return proto.MarshalOptions{}.MarshalAppend(appendShards(nil, led), a)
}

// appendShards appends how many shards there are, and their numbers.
func appendShards(dst []byte, shards []uint32) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(shards)))
	for _, shard := range shards {
		dst = binary.AppendUvarint(dst, uint64(shard))
	}
	return dst
}

// cutShards takes apart what answerPeer gives.
func cutShards(b []byte) (shards []uint32, rest []byte, err error) {
	left, size := binary.Uvarint(b)
	for ; size > 0 && left > 0; left-- {
		var shard uint64
		b = b[size:]
		shard, size = binary.Uvarint(b)
		shards = append(shards, uint32(shard))
	}
	if size <= 0 {
		return nil, nil, errs.New(errs.Unavailable, "malformed peer response; the node may run a different version")
	}
	return shards, b[size:], nil
}

// everywhere asks this node and all others, whatever one of them says, and gives the first error. A node that leads
// nothing of a subscription has no answer, which is an error only when no node has one. One that is away matters as long as
// nobody else answers for its shards. A shard that nobody answers for is no_leader.
func everywhere[A any, PA message[A], Q ofOne](ctx context.Context, s *Server, method string, q Q, serve func(context.Context, Q) (PA, error)) (all []PA, err error) {
	body, err := proto.Marshal(q)
	if err != nil {
		return nil, err
	}
	s.here.begun(ctx)
	led := s.here.shardsOf(q.GetName())
	here, missing := serve(ctx, q)
	switch {
	case missing == nil:
		all = append(all, here)
	case errs.CodeOf(missing) != errs.NotFound:
		err = missing
	}
	var away error
	for _, o := range s.others(ctx, method, body) {
		switch errs.CodeOf(o.Err) {
		case errs.NotFound:
			continue
		case errs.Unavailable, errs.UnknownOutcome:
			away = cmp.Or(away, o.Err)
			continue
		}
		a := PA(new(A))
		failed := o.unmarshal(a, &led)
		err, all = cmp.Or(err, failed), append(all, a)
	}
	if err == nil {
		err = s.passedOver(q, led)
	}
	if away != nil && (errs.CodeOf(err) == errs.NoLeader || q.GetName() == "") {
		err = away
	}
	if err == nil && len(all) == 0 {
		err = missing
	}
	if err != nil {
		return nil, err
	}
	return all, nil
}

// unmarshal reads an answer, and adds the shards that it is for.
func (o *Answer) unmarshal(into proto.Message, led *[]uint32) error {
	if o.Err != nil {
		return o.Err
	}
	shards, body, err := cutShards(o.Body)
	if err != nil {
		return err
	}
	*led = append(*led, shards...)
	return proto.Unmarshal(body, into)
}

// passedOver is an error when nobody has answered for a shard that a subscription reads.
func (s *Server) passedOver(q ofOne, led []uint32) error {
	var only *uint32
	if r, is := any(q).(*gestav1.RestartSubscriptionRequest); is {
		only = r.Shard
	}
	for _, shard := range s.shardsRead(q.GetName()) {
		if !slices.Contains(led, shard) && (only == nil || *only == shard) {
			return errs.New(errs.NoLeader, "shard %d, which subscription %s reads, is unavailable: it has no leader, or the node "+
				"with the SQLite file is unreachable; retry", shard, q.GetName())
		}
	}
	return nil
}

// shardsRead are those where a subscription can have events; none for one that is not declared.
func (s *Server) shardsRead(name string) []uint32 {
	topics, _ := s.here.topics()
	r, declared := s.store.Resource(resource.KindSubscription, name)
	if !declared {
		return nil
	}
	spec, err := r.Subscription()
	if err != nil {
		return nil
	}
	return topics.shardsOf(spec)
}

// unlessIdle forgives that nobody has a subscription whose topics are not there yet: it has nothing to do.
func (s *Server) unlessIdle(name string, err error) error {
	_, declared := s.store.Resource(resource.KindSubscription, name)
	if errs.CodeOf(err) == errs.NotFound && declared && len(s.shardsRead(name)) == 0 {
		return nil
	}
	return err
}

// shardsOf are those of a subscription that are led here.
func (m *Subscriptions) shardsOf(name string) (shards []uint32) {
	if name == "" {
		return nil
	}
	for _, r := range m.led(name, nil) {
		if !slices.Contains(shards, r.lane.Shard) {
			shards = append(shards, r.lane.Shard)
		}
	}
	return shards
}
