package gateway

import (
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/router"
)

const maxImportIDBytes = 64

// methodRecordImport is sent to a shard's leader, because commits to event.Tables cannot be forwarded.
var methodRecordImport = peer.NewMethod[shardImport, peer.Empty]("topics/record-import")

// shardImport is the part of a RecordImportRequest that concerns one topic and shard.
type shardImport struct {
	Shard    uint32    `json:"shard"`
	Topic    string    `json:"topic"`
	ID       string    `json:"id"`
	Since    time.Time `json:"since"`
	Finished bool      `json:"finished"`
}

// ServePeers registers the handlers for other nodes' requests.
func (g *Gateway) ServePeers(mux *peer.Mux) {
	g.entityService.ServePeers(mux)
	methodRecordImport.Handle(mux, func(ctx context.Context, q shardImport) (peer.Empty, error) {
		shard, err := g.appender.log.Shard(q.Shard)
		if err != nil {
			return peer.Empty{}, err
		}
		return peer.Empty{}, q.record(ctx, shard, g.appender.clock.Now())
	})
}

// RecordImport stores or updates an import's span in each shard of its topics.
func (t topicsServer) RecordImport(
	ctx context.Context, q *gestav1.RecordImportRequest,
) (*gestav1.RecordImportResponse, error) {
	if err := t.checkImport(admin.CallerOf(ctx), q); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, DefaultTimeout)
	defer cancel()
	for _, name := range q.GetTopics() {
		err := t.recordTopicImport(ctx, name, q)
		if err != nil && ctx.Err() != nil {
			return nil, errs.New(errs.Unavailable, "timed out recording the import into topic %s; retry", name)
		}
		if err != nil {
			return nil, err
		}
	}
	return &gestav1.RecordImportResponse{ValidFor: durationpb.New(coverage.Window)}, nil
}

func (t topicsServer) checkImport(caller Caller, q *gestav1.RecordImportRequest) error {
	for _, name := range q.GetTopics() {
		if err := t.auth.Authorize(caller, authz.Append, []byte(name)); err != nil {
			return err
		}
		if err := t.topics.checkTopicChange(name); err != nil {
			return err
		}
	}
	switch {
	case len(q.GetTopics()) == 0 || len(q.GetTopics()) > MaxPageSize:
		return errs.New(errs.Invalid, "topics must have between 1 and %d names", MaxPageSize).With("field", "topics")
	case q.GetId() == "" || len(q.GetId()) > maxImportIDBytes:
		return errs.New(errs.Invalid, "id must have between 1 and %d bytes", maxImportIDBytes).With("field", "id")
	case q.GetSince() != nil && !q.GetSince().IsValid():
		return errs.New(errs.Invalid, "since is not a valid time; omit it if it is unknown").With("field", "since")
	}
	return nil
}

func (t topicsServer) recordTopicImport(ctx context.Context, name string, q *gestav1.RecordImportRequest) error {
	if _, err := t.topics.ensureTopic(ctx, name, Layout{}, q.GetNoCreate()); err != nil {
		return err
	}
	topic, err := t.topics.lookupTopic(ctx, []byte(name))
	if err != nil {
		return err
	}
	for _, number := range slices.Compact(slices.Sorted(slices.Values(topic.Shards()))) {
		shard, err := t.log.Shard(number)
		if err != nil {
			return err
		}
		part := shardImport{number, name, q.GetId(), q.GetSince().AsTime(), q.GetFinished()}
		if leader, isRemote := shard.RemoteLeader(); isRemote && t.nodes != nil {
			_, err = methodRecordImport.Send(ctx, peer.To(t.nodes, leader), part)
			if errs.CodeOf(err) == errs.Unsupported { // a node can win an election before it has registered the method
				err = errs.New(errs.Unavailable, "the leader of shard %d is starting; retry", number)
			}
		} else {
			err = part.record(ctx, shard, t.clock.Now())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// record stores the span on the shard's leader.
func (q shardImport) record(ctx context.Context, shard *router.Shard, now time.Time) error {
	newest, err := newestRecorded(ctx, shard, event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(q.Topic)})
	if err == nil {
		err = storeImportSpan(ctx, shard, coverage.ImportKey(q.Topic), q.span(newest, now), q.Finished)
	}
	if _, isRemote := shard.RemoteLeader(); err != nil && isRemote {
		return errs.New(errs.NoLeader, "the leader of shard %d has changed; retry", q.Shard)
	}
	return err
}

// span returns the requested span. That of a finished import ends at the topic's newest event in the shard.
func (q shardImport) span(newest *eventwire.Recorded, now time.Time) coverage.Span {
	until := now
	switch {
	case !q.Finished:
		until = now.Add(max(newest.RecordedTime.Sub(now), 0) + coverage.Window) // recorded time can be ahead of the clock
	case newest.Offset > 0:
		until = newest.RecordedTime
	}
	span := coverage.Span{Reason: coverage.Imported, Import: q.ID, Until: until.UnixNano(), Unfinished: !q.Finished}
	span.From = min(max(int64(q.Since.Sub(time.Unix(0, 0))), 0), span.Until)
	if q.Finished && span.From < span.Until {
		span.UntilOffset = newest.Offset
	}
	return span
}

// storeImportSpan adds a span to a stream, or widens the one of the same import. The final span replaces that instead.
func storeImportSpan(ctx context.Context, shard *router.Shard, key string, span coverage.Span, final bool) error {
	stream := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(event.Tables), Key: []byte(key)}
	for {
		var record coverage.Record
		newest, err := newestRecorded(ctx, shard, stream)
		if err == nil && newest.Offset > 0 {
			record, err = coverage.Parse(key, newest.Data)
		}
		if err != nil {
			return err
		}
		record = record.Next()
		switch i := slices.IndexFunc(record.Spans, func(s coverage.Span) bool { return s.Import == span.Import }); {
		case i < 0:
			record.Add(span)
		case final:
			span.Number = record.Spans[i].Number
			record.Spans[i] = span
		default:
			known := &record.Spans[i]
			known.From = min(known.From, span.From)
			known.Until = max(known.Until, span.Until)
			known.UntilOffset = 0 // a finished import can be continued
			known.Unfinished = true
		}
		commit := coverage.NewCommit(key, record)
		commit.Streams[0].Expect = event.Expect{Kind: event.Exact, Revision: newest.Revision}
		if _, err := shard.Append(ctx, commit); errs.CodeOf(err) != errs.Conflict {
			return err
		}
	}
}

// newestRecorded returns the last event of a read. Its offset is 0 if there is none.
func newestRecorded(ctx context.Context, shard *router.Shard, spec event.ReadSpec) (*eventwire.Recorded, error) {
	newest, err := logscan.Newest(ctx, shard.Read, spec)
	if err != nil || newest == nil {
		return &eventwire.Recorded{}, err
	}
	return newest.Decode()
}
