package gateway

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/router"
)

// Topics is the topic catalog, which the meta group implements.
type Topics interface {
	router.Topics
	// EnsureTopic durably creates the topic if necessary and reports whether it did. Invalid and NotFound errors refer
	// to the layout.
	EnsureTopic(ctx context.Context, name string, l Layout) (created bool, err error)
	// DeleteTopic durably deletes the topic. It returns NotFound if the topic does not exist, and Conflict if any node
	// is writing its first event.
	DeleteTopic(ctx context.Context, name string) error
	// Topics returns, in name order, the topics whose names have the prefix and sort after the given name.
	Topics(prefix, after string, limit int) (topics []Topic, more bool)
	// ResumeRetention resumes the paused retention policy of a topic, or of all topics if name is empty. It returns the
	// topics that were paused.
	ResumeRetention(ctx context.Context, name string) (resumed []string, err error)
	// TopicCount returns the number of topics.
	TopicCount() int
}

// FirstShard is the initial shard of every cluster and the default shard for topics.
const FirstShard = router.FirstShard

// Topic is a named set of streams and the shards that store it.
type Topic = router.Topic

// Layout selects the shards of a new topic. At most one of Shards, Partitions and Colocate may be set. The zero value
// selects FirstShard.
type Layout struct {
	// Shards lists the topic's shards in partition order.
	Shards []uint32
	// Partitions is the number of shards to use. The cluster chooses those with the fewest topics.
	Partitions int
	// Colocate names a topic whose shards to use, so that equal keys map to the same shard.
	Colocate string
	// AllowRecreate allows recreating a topic that was deleted with its events. Appends never set it.
	AllowRecreate bool
}

// Caller is the origin of a request, and Action is the operation that it requests.
type (
	Caller = admin.Caller
	Action = authz.Action
)

// Authorizer makes access control decisions. The topic argument names a topic, entity kind or subscription; it is empty
// if the action applies to all of them or to the cluster. The methods run on every call, so they must be fast and must
// not block.
type Authorizer interface {
	// Authorize returns nil if the action is allowed, and an Unauthenticated or Forbidden error otherwise.
	Authorize(caller Caller, action Action, topic []byte) error
	// IsAllowed reports whether the action is allowed. It is used to filter items out of a response.
	IsAllowed(caller Caller, action Action, topic []byte) bool
	// WouldAllow reports whether the action would be allowed in enforced mode.
	WouldAllow(caller Caller, action Action, topic []byte) bool
	// Grant authorizes a long-lived call, which must end when the grant is revoked.
	Grant(caller Caller, action Action, topic []byte) (*authz.Grant, error)
}

// AllowAll is an Authorizer that allows every action.
type AllowAll struct{}

// Authorize always returns nil.
func (AllowAll) Authorize(Caller, Action, []byte) error { return nil }

// IsAllowed always returns true.
func (AllowAll) IsAllowed(Caller, Action, []byte) bool { return true }

// WouldAllow always returns true.
func (AllowAll) WouldAllow(Caller, Action, []byte) bool { return true }

// Grant returns a grant that is never revoked.
func (AllowAll) Grant(Caller, Action, []byte) (*authz.Grant, error) { return &authz.Grant{}, nil }

// Listener holds callbacks for metrics and logging. Any of them may be nil, and none may block.
type Listener struct {
	// AppendDone receives each append's duration, event count, size and error.
	AppendDone func(elapsed time.Duration, events, bytes int, err error)
	// ReadStarted and ReadEnded are called at the start and end of each read.
	ReadStarted func()
	ReadEnded   func()
	// ReadFailed is called when a read is rejected or fails, but not when the client cancels it.
	ReadFailed func(err error)
	// ReadBatch is called for each batch with the time spent waiting for it. If live is set, the reader had already
	// caught up, so the time was spent waiting for new events.
	ReadBatch func(waited time.Duration, events, bytes int, live bool)
	// RequestDone receives the outcomes of other requests. topic is the entity kind of a state query.
	RequestDone func(r Request, topic string, err error)
	// Forwarded is called when another node has executed a command, or could not be reached.
	Forwarded func(kind string, err error)
	// TopicCreated and TopicDeleted receive the name of the topic.
	TopicCreated func(name string)
	TopicDeleted func(name string)
}
