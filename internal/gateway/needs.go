package gateway

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/router"
)

// Topics is what the gateway needs of the meta group.
type Topics interface {
	router.Topics
	// EnsureTopic makes the topic exist, durably, and tells whether it did not before. Invalid and not_found are about the layout.
	EnsureTopic(ctx context.Context, name string, l Layout) (created bool, err error)
	// DeleteTopic forgets the topic, durably. Unknown: not_found. One whose first event is being written, by anybody, is conflict.
	DeleteTopic(ctx context.Context, name string) error
	// Topics lists topics in the order of their names: those with the prefix, after a name.
	Topics(prefix, after string, limit int) (topics []Topic, more bool)
	// Count tells how many topics there are.
	Count() int
}

// FirstShard is the shard that every cluster begins with, and where topics live when nobody says.
const FirstShard = router.FirstShard

// Topic is a named set of streams and where it lives.
type Topic = router.Topic

// Layout says where a new topic shall live. At most one part is set; the zero value is FirstShard.
type Layout struct {
	// Shards are the topic's, in the order by which keys find theirs.
	Shards []uint32
	// Partitions is over how many shards it shall live; the cluster chooses those with the fewest topics.
	Partitions int
	// Colocate names the topic whose shards it shall have: the same keys are then in the same shards.
	Colocate string
	// Again makes a topic that was deleted with its events; no append does.
	Again bool
}

// Caller is who asks, Action what for.
type (
	Caller = admin.Caller
	Action = authz.Action
)

// Authorizer decides who may do what. Topic is a topic, a kind of entities or a subscription; empty where the action concerns all, or the
// cluster. It is asked on every call, so it must be quick and must not block.
type Authorizer interface {
	// Authorize returns nil, or an error with the code unauthenticated or forbidden.
	Authorize(who Caller, action Action, topic []byte) error
	// Sees is Authorize for what an answer leaves out when the caller may not see it.
	Sees(who Caller, action Action, topic []byte) bool
	// Grant is Authorize for an open call, which ends when its right does.
	Grant(who Caller, action Action, topic []byte) (*authz.Grant, error)
}

// AllowAll lets everybody do everything.
type AllowAll struct{}

// Authorize allows it.
func (AllowAll) Authorize(Caller, Action, []byte) error { return nil }

// Sees allows it.
func (AllowAll) Sees(Caller, Action, []byte) bool { return true }

// Grant allows it for ever.
func (AllowAll) Grant(Caller, Action, []byte) (*authz.Grant, error) { return &authz.Grant{}, nil }

// Listener is told what happens, for metrics and logs. Every field may be nil; none may block.
type Listener struct {
	// AppendDone is told each append's duration, how many events it had, their bytes, and how it ended.
	AppendDone func(took time.Duration, events, bytes int, err error)
	// ReadStarted and ReadEnded bracket a read.
	ReadStarted func()
	ReadEnded   func()
	// ReadFailed is told of each read that was refused, or that ended before its time, and why; not of those whose reader left.
	ReadFailed func(err error)
	// ReadBatch is told of each batch, how long the wait for it was, and whether the reader had caught up before (then the wait
	// is for something to happen).
	ReadBatch func(waited time.Duration, events, bytes int, live bool)
	// TopicCreated and TopicDeleted are told names.
	TopicCreated func(name string)
	TopicDeleted func(name string)
}
