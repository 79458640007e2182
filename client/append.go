package client

import (
	"context"
	"time"
)

// Append describes the events to add to one stream.
type Append struct {
	Topic  string // created if it does not exist, unless NoCreate is given
	Key    string // may be empty: a topic without keys is a single stream
	Expect Expect
	Events []Event // at least one

	// FirstRevision, if not 0, starts a new stream at this revision instead of 1. The append fails with CodeConflict if
	// the stream already has events. Use it to import a history whose oldest events have been deleted.
	FirstRevision uint64
	// States holds the stream's state after each of Events, or a single state for the last event. Use it to import a
	// history together with its states: entities are loaded from them, and subscriptions deliver them. Commit accepts
	// states only for its first stream. The state after a deletion is empty. EntityState.Revision is ignored.
	States []EntityState
}

// Result describes a successful commit, which is on stable storage on a majority of the shard's voters.
type Result struct {
	// Streams has one entry for each Append, in the same order.
	Streams []StreamResult `json:"streams"`
	// Position is the position of the commit's last event. Reading from "pos:" + Position continues after the commit.
	Position string `json:"position"`
	// Repeated is true if the request was a duplicate of an earlier commit. The result is then that of the original.
	Repeated bool `json:"repeated"`
	// CreatedTopics are the topics that this commit created.
	CreatedTopics []string `json:"created_topics,omitempty"`
	// Overtaken is true if the events were written although the expectation no longer held. This happens only in
	// Kafka-backed topics, when another producer concurrently writes to the same key. Streams has the actual revisions.
	Overtaken bool `json:"overtaken,omitempty"`
}

// StreamResult locates the committed events of one stream. Revisions count within the stream and offsets within the
// shard; both start at 1.
type StreamResult struct {
	FirstRevision uint64 `json:"first_revision"`
	LastRevision  uint64 `json:"last_revision"`
	FirstOffset   uint64 `json:"first_offset"`
	LastOffset    uint64 `json:"last_offset"`
}

// AppendOption configures an append.
type AppendOption func(*appendOptions)

// appendOptions is the result of applying AppendOptions.
type appendOptions struct {
	commandID  string
	noCreate   bool
	newLife    bool
	guards     []Append
	conditions []AppendCondition
}

// applyAppendOptions returns the result of the options. It allocates only if there are any.
func applyAppendOptions(opts []AppendOption) appendOptions {
	if len(opts) == 0 {
		return appendOptions{}
	}
	var o appendOptions
	for _, opt := range opts {
		opt(&o)
	}
	return o
}

// CommandID sets an idempotency key for the whole commit, in addition to the event IDs. It has at most 256 bytes and
// must be unique within the first stream. The server derives missing event IDs from it, so it recognizes the same
// commit with the same CommandID as a duplicate.
func CommandID(id string) AppendOption { return func(o *appendOptions) { o.commandID = id } }

// NoCreate makes the commit fail with [CodeNotFound] if a topic does not exist, instead of creating the topic.
func NoCreate() AppendOption { return func(o *appendOptions) { o.noCreate = true } }

// NewLife allows appending to a deleted stream, which otherwise fails with [CodeGone]. It is intended for copying
// streams that were deleted and recreated. A server that does not support it returns [CodeUnsupported].
func NewLife() AppendOption { return func(o *appendOptions) { o.newLife = true } }

// Guard makes the commit depend on a stream that it does not write. The commit fails with [CodeConflict] unless that
// stream meets the expectation, which must not be [Any], and with [CodeGone] if the stream is deleted. The stream must
// be on the commit's shard, and the caller must be allowed to read it. A server that does not support guards returns
// [CodeUnsupported].
func Guard(topic, key string, expect Expect) AppendOption {
	return func(o *appendOptions) { o.guards = append(o.guards, Append{Topic: topic, Key: key, Expect: expect}) }
}

// Append writes events to one stream and returns when they are durable.
//
// To retry safely after an unknown outcome, set the ID of each event (see [NewID]) or pass a [CommandID] on the first
// attempt.
//
// Errors:
//   - CodeConflict if the expectation, a [Guard] or a [Condition] is not met.
//   - CodeInvalid or CodeTooLarge if the server rejects the request.
//   - CodeNotFound if the topic does not exist and NoCreate is given.
//   - CodeNoSpace if the server is low on disk space.
//   - CodeUnsupported if the server does not support FirstRevision or States.
//   - CodeUnknownOutcome if no response arrived before ctx was done.
//   - CodeBusy, CodeNoLeader or CodeUnavailable if retries did not succeed before ctx was done.
func (c *Client) Append(ctx context.Context, a Append, opts ...AppendOption) (Result, error) {
	streams := [1]Append{a}
	return c.commit(ctx, streams[:], opts)
}

// Commit atomically writes events to several streams of one shard. It returns the same errors as [Client.Append].
func (c *Client) Commit(ctx context.Context, streams []Append, opts ...AppendOption) (Result, error) {
	return c.commit(ctx, streams, opts)
}

// Start sends a commit asynchronously and returns a Pending for its result. It blocks only while 16 MiB are in flight
// to one node. Started commits keep their order within each stream; see the package documentation. The commit is
// abandoned when ctx is done.
func (c *Client) Start(ctx context.Context, streams []Append, opts ...AppendOption) *Pending {
	l, _ := c.appends.lane(ctx, streams)
	return l.start(ctx, streams, opts)
}

// commit sends a commit and waits for its result. It queues behind any started commits to the same streams.
func (c *Client) commit(ctx context.Context, streams []Append, opts []AppendOption) (Result, error) {
	l, ordered := c.appends.lane(ctx, streams)
	if ordered {
		return l.start(ctx, streams, opts).outcome()
	}
	k := c.calls.get()
	if err := k.encode(ctx, streams, opts); err != nil {
		return Result{}, err
	}
	if _, ok := ctx.Deadline(); !ok {
		k.expires = time.Now().Add(c.opts.Timeout)
	}
	return l.do(ctx, k)
}
