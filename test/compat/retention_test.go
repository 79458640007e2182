package compat

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/localcluster"
)

// retentionTopic is a topic that gets a strict retention policy after the upgrade. It has its own shard, and each
// event's ID equals its revision.
const (
	retentionTopic     = "beats"
	retentionTopicSpec = "kind: topic\nname: beats\nkeep: {events: 50}\n"
)

// initialStreams are the topic's initial streams, which together span several segments. The stream live grows throughout the
// test.
var initialStreams = []string{"pump-1", "pump-2", "pump-3"}

const liveKey = "live"

// retentionLoad tracks the state of the beats topic.
type retentionLoad struct {
	shard uint32
	live  atomic.Uint64 // latest acknowledged revision of the live stream
	seen  atomic.Uint64 // number of events that a following reader has received
}

const (
	eventsPerStream = 64 // events per pump
	eventsPerCommit = 8  // events per commit
)

// fill writes the events that are deleted later.
func (b *retentionLoad) fill(t *testing.T, ctx context.Context, c *client.Client) {
	t.Helper()
	s, err := c.AddShard(ctx, 0)
	must(t, err)
	b.shard = s.Shard
	_, err = c.CreateTopic(ctx, retentionTopic, client.OnShards(b.shard))
	must(t, err)
	for first := 1; first <= eventsPerStream; first += eventsPerCommit {
		for _, pump := range initialStreams {
			a := client.Append{Topic: retentionTopic, Key: pump}
			for i := range eventsPerCommit {
				a.Events = append(a.Events, client.Event{ID: fmt.Sprint(first + i), Type: "Beat", Data: bytes.Repeat([]byte{'b'}, 100_000)})
			}
			_, err := c.Append(ctx, a)
			must(t, err)
		}
	}
}

// appendLive appends an event to the live stream.
func (b *retentionLoad) appendLive(ctx context.Context, c *client.Client) error {
	next := b.live.Load() + 1
	r, err := c.Append(ctx, client.Append{Topic: retentionTopic, Key: liveKey, Events: []client.Event{{ID: fmt.Sprint(next), Type: "Beat"}}})
	if err != nil {
		return err
	}
	if r.Streams[0].FirstRevision != next {
		return fmt.Errorf("event %d of %s got revision %d", next, liveKey, r.Streams[0].FirstRevision)
	}
	b.live.Store(next)
	return nil
}

// dialOnly returns a client that connects to one node and never to the others that it discovers.
func dialOnly(t *testing.T, n *localcluster.Node) *client.Client {
	t.Helper()
	c, err := client.New(pinnedOptions(n))
	must(t, err)
	t.Cleanup(func() { _ = c.Close() }) // the error is irrelevant
	return c
}

// pinnedOptions returns the options of a client that reaches only one node.
func pinnedOptions(n *localcluster.Node) client.Options {
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		if addr != n.GRPC {
			return nil, errors.New("this client connects to one node only")
		}
		var d net.Dialer
		return d.DialContext(ctx, "tcp", addr)
	}
	return client.Options{Addrs: []string{n.GRPC}, Timeout: testTimeout, Dial: dial}
}

// remove deletes a stream and applies the retention policy while the load continues.
func (b *retentionLoad) remove(t *testing.T, ctx context.Context, c *client.Client) {
	t.Helper()
	until(t, ctx, "a reader has received all events to be deleted", func() bool { return b.seen.Load() > uint64(len(initialStreams))*eventsPerStream })
	e, err := c.DeleteStream(ctx, retentionTopic, initialStreams[0], false)
	if err != nil || e.Revision != eventsPerStream+1 {
		t.Fatalf("%s was deleted: %+v, %v", initialStreams[0], e, err)
	}
	r, err := c.Append(ctx, client.Append{Topic: retentionTopic, Key: initialStreams[0], Events: []client.Event{{ID: fmt.Sprint(eventsPerStream + 2), Type: "Beat"}}})
	if err != nil || r.Streams[0].FirstRevision != eventsPerStream+2 {
		t.Fatalf("%s was appended to after its deletion: %+v, %v", initialStreams[0], r, err)
	}
	_, _, err = c.Apply(ctx, []client.Declarations{{Text: []byte(retentionTopicSpec)}}, client.Immediately())
	must(t, err)
	until(t, ctx, "events have been trimmed", func() bool {
		topic, err := c.Topic(ctx, retentionTopic)
		return err == nil && topic.Keep != nil && len(topic.Keep.Shards) == 1 && !topic.Keep.Shards[0].Trimmed.IsZero()
	})
}

// until waits for a condition, and fails the test if ctx is done first.
func until(t *testing.T, ctx context.Context, what string, condition func() bool) {
	t.Helper()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !condition() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// check verifies that all nodes have the same events, and that retention deleted neither too few nor too many.
func (b *retentionLoad) check(t *testing.T, ctx context.Context, f *localcluster.Fleet) {
	t.Helper()
	var left [][]string
	var clients []*client.Client
	for _, n := range f.Nodes() {
		clients = append(clients, dialOnly(t, n))
	}
	until(t, ctx, "all nodes have the same events", func() bool { // retention may delete more between two reads
		left = nil
		for _, c := range clients {
			left = append(left, b.remaining(t, ctx, c))
		}
		return left[0] != nil && slices.Equal(left[0], left[1]) && slices.Equal(left[0], left[2])
	})
	if n := len(left[0]); n < 50 || n >= len(initialStreams)*eventsPerStream+int(b.live.Load()) {
		t.Errorf("%d events are left, of %d and %d", n, len(initialStreams)*eventsPerStream, b.live.Load())
	}
}

// remaining lists the topic's events on one node, and checks that each stream is a suffix without gaps. It returns nil
// if events were trimmed during the read.
func (b *retentionLoad) remaining(t *testing.T, ctx context.Context, c *client.Client) (all []string) {
	t.Helper()
	revisions, offset := map[string]uint64{}, uint64(0)
	for e, err := range c.Read(ctx, client.TopicScope(retentionTopic), client.ReadOptions{}).All() {
		if client.CodeOf(err) == client.CodeTrimmed {
			return nil
		}
		must(t, err)
		if was := revisions[e.Key]; was != 0 && e.Revision != was+1 || e.Offset <= offset || e.Type == "Beat" && e.ID != strconv.FormatUint(e.Revision, 10) {
			t.Fatalf("event %s of %s has revision %d and offset %d, after %d and %d", e.ID, e.Key, e.Revision, e.Offset, was, offset)
		}
		revisions[e.Key], offset = e.Revision, e.Offset
		all = append(all, fmt.Sprint(e.Offset, e.Key, e.Revision, e.Type, len(e.Data), e.RecordedTime))
	}
	if end := revisions[initialStreams[0]]; revisions[liveKey] != b.live.Load() || end != 0 && end != eventsPerStream+2 {
		t.Fatalf("%d events of %s were acknowledged, and the streams end at %v", b.live.Load(), liveKey, revisions)
	}
	return all
}
