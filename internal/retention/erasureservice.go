package retention

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// TopicInfo describes where a topic's streams are stored.
type TopicInfo struct {
	// ShardOf returns the shard of a stream.
	ShardOf func(key string) uint32
	// Shards lists all of the topic's shards.
	Shards []uint32
	// Kafka is the Kafka topic that backs this topic, or empty if there is none.
	Kafka string
	// Audit is the cluster's audit policy, or nil.
	Audit *event.AuditPolicy
	// Reads lists the states from which handlers can load the topic's entities, or is nil if no handler is known.
	Reads *event.SnapshotSelector
}

// ErasureOptions configures the Erasures service.
type ErasureOptions struct {
	// Topic looks up a topic.
	Topic func(ctx context.Context, name string) (TopicInfo, error)
	// CallPeers sends a request to all other nodes.
	CallPeers peer.Broadcaster
	// Replicas returns the nodes that hold a replica of each shard. Self is this node's name.
	Replicas func() map[uint32][]string
	Self     string
	// ErasedUpTo returns, for each shard, the last removal applied to the local files, and the result of
	// shard.Shard.CheckErasures.
	ErasedUpTo func() (removals, checked map[uint32]uint64)
	// Files returns the sinks' files on this node that may contain erased events.
	Files func(ctx context.Context) []receipt.Holder
	// Views describes the files of this node's views, and ViewNodes returns the nodes that may have a view of a topic.
	// Both may be nil.
	Views     func() []receipt.ViewProgress
	ViewNodes func(topic string) []string
	// Reimports returns the sources of a topic that a recovery or restore has paused, and those among earlier that have
	// not caught up since. It may be nil.
	Reimports func(ctx context.Context, topic string, earlier []string) []string
	// Backups returns the cluster's backups. It may be nil.
	Backups func(ctx context.Context) []receipt.Backup
	// Repositories returns the location of each retained version of a backup, most recently used first. It may be nil.
	Repositories func() []event.ErasureRepository
	// HasForked reports whether any shard has been restored or recovered. It may be nil.
	HasForked func() bool
	// StalledBackups returns only the backups that are not uploading, without their timelines. It may be nil.
	StalledBackups func(ctx context.Context) []receipt.Backup
	// MayRestoreUnknownStreams reports whether a backup may have streams of which their shards have no trace. It may be nil.
	MayRestoreUnknownStreams func() bool
	// BackupsWithOldTimelines names the backups that may have events that a restore has discarded. It may be nil.
	BackupsWithOldTimelines func(ctx context.Context) []string
	// StoreCheckpoints stores the checkpoints of a topic's subscriptions in a shard's log, unless they have reached upTo.
	StoreCheckpoints func(ctx context.Context, shard uint32, log Log, topic string, upTo uint64) error
	// Dependents returns a function that lists what depends on a topic.
	Dependents func(ctx context.Context) func(topic string) []Dependent
	// SinkWarnings implements Erasures.SinkWarnings. It may be nil.
	SinkWarnings func(topic string) []notice.Notice
	// Lineage finds the copies in derived topics.
	Lineage Lineage
	// Removed returns the nodes that were removed from the cluster.
	Removed func() []string
	// Readers returns the readers of the given shards.
	Readers func(ctx context.Context, shards []uint32) []receipt.Reader
	// TopicEvents counts a topic's events, UsersOf returns the resources that refer to it, and DropTopic deletes it
	// with its events.
	TopicEvents func(ctx context.Context, topic string) (uint64, error)
	UsersOf     func(topic string) []string
	DropTopic   func(ctx context.Context, topic string) error
	Limits      *limits.Limits
}

// Erasures implements the gRPC service of the same name. A node handles the shards that it leads and forwards requests
// to the other nodes for the rest.
type Erasures struct {
	gestav1.UnimplementedErasuresServer
	r *Retention
	o ErasureOptions
}

// NewErasures returns the service.
func NewErasures(r *Retention, o ErasureOptions) *Erasures { return &Erasures{r: r, o: o} }

const (
	// maxErasuresPerCall limits the number of keys or event IDs in one call.
	maxErasuresPerCall = 1_000
	// leaderTimeout is how long a call waits for the leaders of the shards that it needs. leaderRetryInterval is the
	// pause between attempts.
	leaderTimeout       = 15 * time.Second
	leaderRetryInterval = 50 * time.Millisecond
	// removalTimeout is how long a leader waits for the events to be hidden before it replies that the removal is in
	// progress.
	removalTimeout = 10 * time.Second
)

// DeleteStream deletes a stream.
func (s *Erasures) DeleteStream(ctx context.Context, q *gestav1.DeleteStreamRequest) (*gestav1.DeleteStreamResponse, error) {
	all, err := s.execute(ctx, []eraseRequest{{Topic: q.GetTopic(), Key: q.GetKey(), Dry: q.GetDryRun(), ID: q.GetId()}})
	if err != nil {
		return nil, err
	}
	if !all[0].Asked {
		return nil, errs.New(errs.NotFound, "stream %s/%s has no events", q.GetTopic(), q.GetKey()).With("topic", q.GetTopic()).With("key", q.GetKey())
	}
	r := receipt.OfRequest(receipt.Request{Record: all[0], SinkWarnings: s.SinkWarnings(q.GetTopic())})
	return &gestav1.DeleteStreamResponse{Erasure: erasureMessage(&all[0], r)}, nil
}

// Erase erases whole streams, or individual events of one stream.
func (s *Erasures) Erase(ctx context.Context, q *gestav1.EraseRequest) (*gestav1.EraseResponse, error) {
	requests, err := parseEraseRequest(q)
	if err != nil {
		return nil, err
	}
	setCauses(ctx, requests)
	isSearch := ctx.Value(searchKey{}) != nil // a restore repeats the owner's request instead
	if !isSearch && s.o.MayRestoreUnknownStreams != nil && s.o.MayRestoreUnknownStreams() {
		return s.eraseAlsoInBackups(ctx, requests)
	}
	return s.erase(ctx, requests)
}

// erase executes requests that have the same topic and options, and extends them to derived topics.
func (s *Erasures) erase(ctx context.Context, requests []eraseRequest) (*gestav1.EraseResponse, error) {
	q := requests[0]
	info, err := s.validate(ctx, requests) // an invalid request must not erase any copy
	if err != nil {
		return nil, err
	}
	omitted := omissions{}
	copies := s.erasableCopies(ctx, requests, omitted)
	all, err := s.eraseWithCopies(ctx, requests, copies)
	if err != nil {
		return nil, err
	}
	if q.Now && !q.Dry {
		s.expediteCopies(ctx, requests, copies, omitted)
	}
	if err := s.eraseExpired(ctx, all); err != nil {
		return nil, err
	}
	response := &gestav1.EraseResponse{}
	for _, f := range s.collectRequests(ctx, &info, all) {
		f.Topics = slices.Concat(erasedWith(copies, &f.Record), omitted[f.Record.Key], f.Topics)
		response.Erasures = append(response.Erasures, erasureMessage(&f.Record, receipt.OfRequest(f)))
	}
	return response, nil
}

// parseEraseRequest validates an API request and splits it into one request per stream or event ID.
func parseEraseRequest(q *gestav1.EraseRequest) (all []eraseRequest, err error) {
	keys, ids := q.GetKeys(), q.GetEventIds()
	if len(keys) == 0 && len(ids) > 0 {
		keys = []string{""}
	}
	switch {
	case len(keys) == 0:
		return nil, errs.New(errs.Invalid, "at least one key is required to identify the streams to erase").With("field", "keys")
	case len(ids) > 0 && len(keys) > 1:
		return nil, errs.New(errs.Invalid, "erasing individual events requires exactly one key, got %d", len(keys)).With("field", "event_ids")
	case max(len(keys), len(ids)) > maxErasuresPerCall:
		return nil, errs.New(errs.TooLarge, "%d erasures exceed the limit of %d per request; split the request", max(len(keys), len(ids)), maxErasuresPerCall)
	}
	one := eraseRequest{Topic: q.GetTopic(), Erase: true, Now: q.GetNow(), Dry: q.GetDryRun(), ID: q.GetId()}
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

// validate checks that the cluster can execute requests, and returns their topic.
func (s *Erasures) validate(ctx context.Context, requests []eraseRequest) (TopicInfo, error) {
	info, err := s.topic(ctx, requests[0].Topic)
	if err != nil {
		return info, err
	}
	if err := info.Audit.CheckChange([]byte(requests[0].Topic), event.CallerOf(ctx)); err != nil {
		return info, err
	}
	for i := range requests {
		if requests[i].Key == "" && requests[i].Event == "" {
			return info, errs.New(errs.Invalid, "key is required: events without a key cannot be deleted as a stream; erase them by ID, or delete the topic").With("field", "key")
		}
		if err := cmp.Or(event.CheckKey(requests[i].Key, s.o.Limits), event.CheckID(requests[i].ID, s.o.Limits)); err != nil {
			return info, err
		}
	}
	return info, nil
}

// execute validates and executes requests of one topic. Its error states if they may have been applied in part.
func (s *Erasures) execute(ctx context.Context, requests []eraseRequest) ([]receipt.Record, error) {
	info, err := s.validate(ctx, requests)
	if err != nil {
		return nil, err
	}
	all, err := s.sendToLeaders(ctx, &info, requests)
	if err != nil && len(requests) > 1 && requests[0].Event == "" && !requests[0].Dry { // each stream has its own commit
		err = fmt.Errorf("some of the %d streams of %s may have been erased, so repeat the request; one has failed: %w",
			len(requests), requests[0].Topic, err)
	}
	return all, err
}

// sendToLeaders sends the requests to the leaders of their shards, and retries until each has a result.
func (s *Erasures) sendToLeaders(ctx context.Context, info *TopicInfo, requests []eraseRequest) ([]receipt.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	all := make([]receipt.Record, len(requests))
	open := make([]int, len(requests))
	for i := range open {
		open[i], requests[i].Reads = i, info.Reads
		if info.Audit != nil {
			requests[i].Caller = event.CallerOf(ctx)
		}
	}
	for {
		some := make([]eraseRequest, len(open))
		for i, n := range open {
			some[i] = requests[n]
		}
		byNode, err := fanOut(ctx, s, methodExecute, some, s.handleRequests)
		if err != nil {
			return nil, err
		}
		answers := slices.Concat(byNode...)
		open = slices.DeleteFunc(open, func(n int) bool {
			i := slices.IndexFunc(answers, func(f receipt.Record) bool { return f.Key == requests[n].Key && f.Event == requests[n].Event })
			if i >= 0 {
				all[n] = answers[i]
			}
			return i >= 0
		})
		if len(open) == 0 {
			return all, nil
		}
		if retry.Sleep(ctx, leaderRetryInterval) != nil {
			return nil, errs.New(errs.NoLeader, "shard %d has no leader to delete %s/%s; retry", info.ShardOf(requests[open[0]].Key), requests[0].Topic, requests[open[0]].Key)
		}
	}
}

// CheckTopic returns an error if a topic's events cannot be erased.
func (s *Erasures) CheckTopic(ctx context.Context, topic string) error {
	_, err := s.validate(ctx, []eraseRequest{{Topic: topic, Key: "-", Erase: true, Dry: true}})
	return err
}

// topic looks up a topic, and rejects a Kafka-backed one, whose events cannot be deleted here.
func (s *Erasures) topic(ctx context.Context, name string) (TopicInfo, error) {
	if err := event.CheckTopic(name); err != nil {
		return TopicInfo{}, err
	}
	info, err := s.o.Topic(ctx, name)
	if err == nil && info.Kafka != "" {
		err = errs.New(errs.Unsupported, "topic %s is Kafka-backed, so deleted events would be ingested again; delete them in Kafka with a tombstone or the topic's retention policy", name).With("topic", name)
	}
	return info, err
}

// handleRequests executes the requests for the shards that this node leads.
func (s *Erasures) handleRequests(ctx context.Context, requests []eraseRequest) (all []receipt.Record, err error) {
	info, err := s.o.Topic(ctx, requests[0].Topic)
	if err != nil {
		return nil, err
	}
	if err := s.findReimports(ctx, &info, requests); err != nil {
		return nil, err
	}
	repositories := s.repositoriesToRecord(ctx)
	for i := range requests {
		requests[i].repositories = repositories
	}
	if len(requests) > 1 && requests[0].Event != "" && !requests[0].Dry && !requests[0].Reschedule {
		all, err = s.eraseTogether(ctx, &info, requests)
	} else {
		all, err = s.executeLocal(ctx, &info, requests)
	}
	if err != nil {
		return nil, err
	}
	newest := map[uint32]uint64{}
	for i := range all {
		newest[all[i].Shard] = max(newest[all[i].Shard], all[i].Written)
	}
	ctx, cancel := context.WithTimeout(ctx, removalTimeout)
	defer cancel()
	for shard, offset := range newest {
		w := s.r.workers.get(shard)
		if offset > 0 && w != nil {
			w.awaitHidden(ctx, offset, all)
		}
	}
	return all, nil
}

// maxConcurrentRequests is the number of requests executed concurrently, which lets the log batch their commits.
const maxConcurrentRequests = 64

// executeLocal executes the requests whose shards this node leads.
func (s *Erasures) executeLocal(ctx context.Context, info *TopicInfo, requests []eraseRequest) (all []receipt.Record, err error) {
	var mu sync.Mutex // guards all and err
	var wg sync.WaitGroup
	startedAt, slots := s.r.o.Clock.Now(), make(chan struct{}, maxConcurrentRequests)
	searches := map[uint32]*keySearch{} // by shard
	for i := range requests {
		q, number := &requests[i], info.ShardOf(requests[i].Key)
		w := s.r.workers.get(number)
		if w == nil {
			continue
		}
		if searches[number] == nil {
			searches[number] = &keySearch{deadline: startedAt.Add(keySearchTimeout)}
		}
		q.keySearch = searches[number]
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			e, offset, failed := w.execute(ctx, q)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case errs.CodeOf(failed) == errs.NoLeader:
			case failed != nil:
				err = cmp.Or(err, failed)
			default:
				before := q.settled || !q.duplicate && !q.rescheduled && !e.Requested.IsZero() && e.Requested.Before(startedAt)
				all = append(all, receipt.Record{
					Erasure: e, Shard: number, Asked: e.End > 0, Dry: q.Dry, Before: before, Settled: q.settled, Written: offset,
				})
			}
		})
	}
	wg.Wait()
	return all, err
}

// Methods of the RPCs between nodes.
var (
	methodExecute     = peer.NewMethod[[]eraseRequest, []receipt.Record]("erasures/fulfil")
	methodList        = peer.NewMethod[listRequest, []receipt.Record]("erasures/list")
	methodFiles       = peer.NewMethod[peer.Empty, receipt.NodeReport]("erasures/files")
	methodExpired     = peer.NewMethod[[]uint32, []receipt.Record]("erasures/expired")
	methodCheckpoints = peer.NewMethod[string, []receipt.Record]("erasures/checkpoints")
)

// ServePeers registers the handlers for other nodes' requests.
func (s *Erasures) ServePeers(mux *peer.Mux) {
	methodExecute.Handle(mux, s.handleRequests)
	methodList.Handle(mux, s.handleList)
	methodExpired.Handle(mux, s.handleExpired)
	methodCheckpoints.Handle(mux, s.handleCheckpoints)
	methodFiles.Handle(mux, func(ctx context.Context, _ peer.Empty) (receipt.NodeReport, error) { return s.localReport(ctx), nil })
}

// fanOutToLeaders repeats fanOut until the responses cover the given shards, and returns their results. If that takes
// longer than leaderTimeout, it returns the shards that are missing instead.
func fanOutToLeaders[Q any](
	ctx context.Context, s *Erasures, method peer.Method[Q, []receipt.Record], q Q,
	serve func(context.Context, Q) ([]receipt.Record, error), shards []uint32,
) (all []receipt.Record, missing []uint32, err error) {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	for {
		answers, err := fanOut(ctx, s, method, q, serve)
		if err != nil {
			return nil, nil, err
		}
		all, missing = nil, slices.Clone(shards)
		for _, some := range answers {
			all = append(all, some[1:]...)
			missing = slices.DeleteFunc(missing, func(n uint32) bool { return slices.Contains(some[0].Listed, n) })
		}
		if len(missing) == 0 {
			return all, nil, nil
		}
		if retry.Sleep(ctx, leaderRetryInterval) != nil {
			return nil, missing, nil
		}
	}
}

// isSilent reports whether a peer's error only means that it has no answer, as opposed to a failure of the request.
func isSilent(err error) bool {
	return slices.Contains([]errs.Code{errs.Unavailable, errs.UnknownOutcome, errs.NoLeader, errs.Unsupported}, errs.CodeOf(err))
}

// fanOut runs a request on this node and all others, and returns each node's results. It skips unreachable nodes, so
// the caller must check what the results cover. Any other error fails the call.
func fanOut[Q any](
	ctx context.Context, s *Erasures, method peer.Method[Q, []receipt.Record], q Q,
	serve func(context.Context, Q) ([]receipt.Record, error),
) ([][]receipt.Record, error) {
	local, err := serve(ctx, q)
	if err != nil {
		return nil, err
	}
	all := [][]receipt.Record{local}
	for _, a := range method.Broadcast(ctx, s.o.CallPeers, q) {
		if isSilent(a.Err) {
			continue
		}
		if a.Err != nil {
			return nil, a.Err
		}
		all = append(all, a.Response)
	}
	return all, nil
}

// erasureMessage converts an erasure and its receipt to the API message.
func erasureMessage(f *receipt.Record, r receipt.Receipt) *gestav1.Erasure {
	m := &gestav1.Erasure{
		Topic: f.Topic, Key: f.Key, EventId: f.Event, State: r.State, Events: f.Events, Since: timeMessage(f.Since),
		Due: timeMessage(f.Due), Before: f.Before,
	}
	m.Warnings, m.WarningCodes = notice.Split(r.Warnings)
	if r.LaterBuilds != "" {
		m.Warning = &r.LaterBuilds
	}
	if f.Actions > 0 {
		m.UndeliveredActions = &f.Actions
	}
	for _, h := range r.Holders {
		m.Holders = append(m.Holders, &gestav1.ErasureHolder{Kind: h.Kind, Name: h.Name, Reason: h.Reason})
	}
	if f.Before {
		m.Requested = timeMessage(f.Requested)
	}
	if !f.Asked || f.Dry {
		return m
	}
	m.Requested = timeMessage(f.Requested)
	if !f.Caller.IsZero() {
		m.Caller = &gestav1.Caller{Subject: f.Caller.Subject, Via: f.Caller.Via}
	}
	if f.Event == "" {
		m.Revision = f.End
	}
	return m
}

// timeMessage converts t to a timestamp, or to nil if t is zero.
func timeMessage(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}
