package committed

import (
	"bytes"
	"context"
	"crypto/rand"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/resource"
)

const (
	// actor is the name under which resources are applied. It marks them as belonging to documents.
	actor = "committed"
	// shardNumber is the shard that stores all types, so that any proposal is one commit.
	shardNumber = 1
)

// session is access to the node on behalf of one request or background task.
type session struct {
	*Server
	gateway *gateway.Gateway
	caller  gateway.Caller
	admin   admin.Conn
}

// newSession returns a session with the permissions of an identity. It fails until the node has started.
func (s *Server) newSession(identity *authz.Identity) (*session, error) {
	g := s.gw.Load()
	if g == nil {
		return nil, errs.New(errs.NoLeader, "the node is starting; retry")
	}
	caller := gateway.Caller{Name: actor, Local: true, Identity: identity}
	return &session{Server: s, gateway: g, caller: caller, admin: g.AdminConn(caller)}, nil
}

// leader returns the ID of the node that leads the shard, or "" if it is unknown.
func (s *session) leader(ctx context.Context) string {
	if own := s.shardStatus(ctx); own != nil {
		return own.GetLeader()
	}
	status, _ := s.cluster().Status(ctx, &gestav1.ClusterStatusRequest{}) // nil after an error
	return first(status.GetGroups(), ofShard).GetLeader()
}

// shardStatus returns the status of this node's replica of the shard, or nil.
func (s *session) shardStatus(ctx context.Context) *gestav1.ShardStatus {
	status, _ := gestav1.NewNodeClient(s.admin).Status(ctx, &gestav1.StatusRequest{}) // nil after an error
	return first(status.GetShards(), ofShard)
}

// poll calls step until it reports done or fails. If ctx ends first, poll returns nil.
func poll(ctx context.Context, step func() (done bool, err error)) error {
	for backoff := (retry.Backoff{Min: 10 * time.Millisecond, Max: 200 * time.Millisecond}); ; {
		if done, err := step(); done || err != nil || backoff.Wait(ctx) != nil {
			return err
		}
	}
}

// append writes a commit. It retries while the shard is busy or changes its leader, because Committed's clients have
// no idempotency keys with which they could do so safely.
func (s *session) append(ctx context.Context, streams ...event.AppendSpec) error {
	commit, err := event.New(&event.CommitSpec{Streams: streams, AllowRecreate: true}, s.gateway.Limits(), rand.Text)
	if err != nil {
		return err
	}
	var unknown error // set once an attempt may have been written
	_ = poll(ctx, func() (bool, error) {
		_, _, err = s.gateway.Append(ctx, s.caller, commit)
		code := errs.CodeOf(err)
		if code == errs.UnknownOutcome {
			unknown = err
		}
		return code != errs.Busy && code != errs.NoLeader && code != errs.UnknownOutcome, nil
	})
	if err != nil && unknown != nil {
		return unknown
	}
	return err
}

// scan calls visit for the events of a read until it returns false. at is the position after the event.
// A topic that does not exist has no events.
func (s *session) scan(ctx context.Context, spec event.ReadSpec, visit func(e *eventwire.Recorded, at position.Position) bool) error {
	for b, err := range logscan.Batches(ctx, s.gateway.ReadAs(s.caller, spec.Shard), spec) {
		if errs.CodeOf(err) == errs.NotFound && spec.Scope != event.ScopeAll {
			return nil
		}
		if err != nil {
			return err
		}
		for _, recorded := range b.Events {
			var e eventwire.Recorded
			if err := eventwire.DecodeRecorded(recorded, &e); err != nil {
				return err
			}
			if b.Position.Offset = e.Offset; !visit(&e, b.Position) {
				return nil
			}
		}
	}
	return nil
}

// lastEvent returns the last event of a read and the position after it, or zero values.
func (s *session) lastEvent(ctx context.Context, spec event.ReadSpec) (last eventwire.Recorded, end position.Position, err error) {
	spec.Backwards, spec.From = true, event.Point{Kind: event.End}
	err = s.scan(ctx, spec, func(e *eventwire.Recorded, at position.Position) bool {
		last, end = *e, at
		last.Data = bytes.Clone(e.Data)
		return false
	})
	return last, end, err
}

// endOf returns the position after a topic's last entity, or the zero position if it has none.
func (s *session) endOf(ctx context.Context, topic string) (end position.Position, err error) {
	_, end, err = s.lastEvent(ctx, entitiesAfter(topic, end))
	return end, err
}

// readAfter returns the read of a topic's events after a position. The zero position is the start of the log.
func readAfter(topic string, at position.Position) event.ReadSpec {
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic)}
	if at.Offset > 0 {
		spec.From = event.Point{Kind: event.AtPosition, Position: at}
	}
	return spec
}

// entitiesAfter is like readAfter, but selects only the events that are entities.
func entitiesAfter(topic string, at position.Position) event.ReadSpec {
	spec := readAfter(topic, at)
	spec.Types = [][]byte{[]byte(resource.TypeUpsert), []byte(resource.TypeDelete)}
	return spec
}

// entityKey returns the key of the entity in an event.
func entityKey(e *eventwire.Recorded) string { return resource.EntityKey(e.Key, e.Metadata) }
