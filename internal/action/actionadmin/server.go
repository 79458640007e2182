// Package actionadmin serves the admin API for timers and for the commands that entities send to each other.
//
// Every call works on any node, because it needs only the logs and the meta group: it reads the sender's shard through
// the router, and changes a timer or an action with the same conditional commit that a worker would use. A call that
// races with a worker therefore either wins or reports that the timer or action is no longer pending.
package actionadmin

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/action/outbox"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/subscription/subscriptionadmin"
)

// Options configures a Server.
type Options struct {
	Router        *router.Router
	Meta          *meta.Meta
	Gateway       *gateway.Gateway
	Outbox        *outbox.Outbox
	Subscriptions *subscriptionadmin.Server
	Limits        *limits.Limits
	// Now returns the node's real time, and TimerNow the time by which timers fire, which the test clock shifts.
	Now, TimerNow func() time.Time
	// Advance moves the test clock forward and returns its new time. At each step, it waits until inDelivery returns
	// "".
	Advance func(ctx context.Context, d time.Duration, inDelivery func(context.Context) (string, error)) (time.Time, error)
}

// Server implements the Actions service.
type Server struct {
	gestav1.UnimplementedActionsServer
	o Options
}

// NewServer returns a Server.
func NewServer(o Options) *Server { return &Server{o: o} }

// selection describes the senders that a list call covers.
type selection struct {
	// sender has an empty key to select a whole kind, and is zero to select all kinds.
	sender action.Entity
	shards []uint32
	// includes reports whether the senders of a kind are selected.
	includes func(kind string) bool
}

// selectSenders validates and authorizes the filter of a list call.
func (s *Server) selectSenders(ctx context.Context, kind, key string) (selection, error) {
	if kind == "" && key != "" {
		return selection{}, errs.New(errs.Invalid, "key requires kind").With("field", "kind")
	}
	if kind == "" {
		return selection{shards: s.o.Router.Shards(), includes: s.readableKinds(ctx)}, nil
	}
	if err := s.o.Gateway.Allow(admin.CallerOf(ctx), authz.Read, []byte(kind)); err != nil {
		return selection{}, err
	}
	return s.locate(ctx, action.Entity{Kind: kind, Key: key})
}

// locate returns the selection of one entity or, if the key is empty, of its kind. It has no shards if the kind has no
// topic.
func (s *Server) locate(ctx context.Context, sender action.Entity) (selection, error) {
	if err := cmp.Or(event.CheckTopic(sender.Kind), event.CheckKey(sender.Key, s.o.Limits)); err != nil {
		return selection{}, err
	}
	from := selection{sender: sender, includes: func(kind string) bool { return kind == sender.Kind }}
	t, exists, err := s.o.Router.Topic(ctx, []byte(sender.Kind))
	switch {
	case !exists:
	case sender.Key == "":
		from.shards = t.Shards()
	default:
		from.shards = []uint32{t.ShardOf([]byte(sender.Key))}
	}
	return from, err
}

// locateEntity is like locate, but requires a key.
func (s *Server) locateEntity(ctx context.Context, kind, key string) (selection, error) {
	if key == "" {
		return selection{}, errs.New(errs.Invalid, "the sender's key is required").With("field", "key")
	}
	return s.locate(ctx, action.Entity{Kind: kind, Key: key})
}

// readableKinds returns a function that reports whether the caller may read an entity kind.
func (s *Server) readableKinds(ctx context.Context) func(kind string) bool {
	caller := admin.CallerOf(ctx)
	return func(kind string) bool { return s.o.Gateway.Sees(caller, authz.Read, []byte(kind)) }
}

// firstN collects the smallest values of a sequence in bounded memory.
type firstN[T any] struct {
	limit     int
	compare   func(a, b T) int
	values    []T
	truncated bool
}

func (f *firstN[T]) add(v T) {
	if f.values = append(f.values, v); len(f.values) > 2*f.limit {
		f.result()
	}
}

// result returns the smallest values in order, and reports whether there were more than the limit.
func (f *firstN[T]) result() (values []T, truncated bool) {
	slices.SortStableFunc(f.values, f.compare)
	if len(f.values) > f.limit {
		f.values, f.truncated = slices.Delete(f.values, f.limit, len(f.values)), true
	}
	return f.values, f.truncated
}

// maxListedPayloads limits the payload bytes in one response, so that it fits in a gRPC message.
const maxListedPayloads = 2 << 20

// fitPayloads shortens a list to the elements whose payloads fit in one response, and reports whether it did.
func fitPayloads[T interface{ GetCommand() *gestav1.ActionCommand }](list []T) (fitting []T, truncated bool) {
	size := 0
	for i, v := range list {
		if size += len(v.GetCommand().GetPayloadJson()) + len(v.GetCommand().GetPayloadBytes()); size > maxListedPayloads {
			return list[:i], true
		}
	}
	return list, false
}

// commandMessage converts an action's command to its API message, which does not alias the action.
func commandMessage(a *action.Action) *gestav1.ActionCommand {
	m := &gestav1.ActionCommand{Kind: a.To.Kind, Key: a.To.Key, Name: a.Command, ContentType: a.Payload.ContentType, OnFailure: a.OnFailure}
	switch p := &a.Payload; {
	case len(p.Data) == 0:
	case (p.ContentType == "" || jsondata.IsType(p.ContentType)) && json.Valid(p.Data):
		m.PayloadJson = slices.Clone(p.Data)
	default:
		m.PayloadBytes = slices.Clone(p.Data)
	}
	return m
}

// streamsPage is the number of streams that are listed at once.
const streamsPage = 1000

// eachStream calls visit with the key of each of a sender's streams in a system topic.
func eachStream(log *router.Shard, topic string, sender action.Entity, visit func(key []byte) error) error {
	var after []byte
	for more := true; more; {
		var page []event.StreamHead
		var err error
		if page, more, err = log.Streams([]byte(topic), []byte(action.Prefix(sender)), after, after != nil, streamsPage); err != nil {
			return err
		}
		for _, stream := range page {
			if err := visit(stream.Key); err != nil {
				return err
			}
			after = stream.Key
		}
	}
	return nil
}
