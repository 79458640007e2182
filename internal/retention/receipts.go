package retention

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/peer"
)

// fileProgress is a node's report on its files.
type fileProgress struct {
	Node string
	// UpTo is the last removal applied to the files, by shard.
	UpTo map[uint32]uint64
	// Checked is the offset up to which each replica has searched its files for erased events. Earlier releases omit it.
	Checked map[uint32]uint64 `json:",omitempty"`
	// Sinks lists the sinks' files that may contain erased events.
	Sinks []Holder `json:",omitempty"`
	// Views describes the files of the node's views.
	Views []ViewProgress `json:",omitempty"`
}

// localProgress returns this node's report.
func (s *Erasures) localProgress(ctx context.Context) fileProgress {
	p := fileProgress{Node: s.o.Self, Sinks: s.o.Files(ctx)}
	p.UpTo, p.Checked = s.o.ErasedUpTo()
	if s.o.Views != nil {
		p.Views = s.o.Views()
	}
	return p
}

// listRequest asks for one page of a topic's erasures.
type listRequest struct {
	Topic string
	Keys  []string `json:",omitempty"`
	After string   `json:",omitempty"`
	Limit int
	// Coverage asks for a result that names the shards which the node has listed.
	Coverage bool `json:",omitempty"`
	// Reported asks for the erasures that the receipts describe, instead of the newest records.
	Reported bool `json:",omitempty"`
}

const (
	defaultPage = 1_000
	maxPage     = 10_000
)

// ListErasures returns erasure receipts, also those of a deleted topic.
func (s *Erasures) ListErasures(ctx context.Context, q *gestav1.ListErasuresRequest) (*gestav1.ListErasuresResponse, error) {
	_, missing := s.topic(ctx, q.GetTopic())
	if missing != nil && errs.CodeOf(missing) != errs.NotFound {
		return nil, missing
	}
	if q.GetLimit() > maxPage || len(q.GetKeys()) > maxErasuresPerCall {
		return nil, errs.New(errs.TooLarge, "cannot list erasures: limit must be at most %d, and at most %d keys can be given", maxPage, maxErasuresPerCall)
	}
	p := listRequest{Topic: q.GetTopic(), Keys: q.GetKeys(), After: q.GetAfter(), Limit: cmp.Or(int(q.GetLimit()), defaultPage), Coverage: true}
	p.Reported = true
	all, next, err := s.listPage(ctx, p)
	if len(all) == 0 && missing != nil {
		return nil, missing
	}
	if err != nil {
		return nil, err
	}
	now := s.collectClusterState(ctx, all)
	list := &gestav1.ListErasuresResponse{Erasures: s.receipts(ctx, now, q.GetTopic(), all, nil), Next: next}
	s.addIndirectCopies(ctx, q.GetTopic(), all, list.Erasures)
	s.warnOfOtherRows(q.GetTopic(), list.Erasures...)
	for i, e := range list.Erasures {
		if all[i].HasSnapshot {
			warnOfState(e)
		}
		if request := all[i].NewestRequest(); request != nil {
			noteUnshipped(e, now.backups, request.Requested)
		}
	}
	return list, nil
}

// receipts returns the receipts of a topic's erasures.
func (s *Erasures) receipts(
	ctx context.Context, now *clusterState, topic string, all []eraseResult, outputs []string,
) []*gestav1.Erasure {
	var receipts []*gestav1.Erasure
	topics, remaining := s.o.Lineage.holders(ctx, topic, all, outputs)
	for i := range all {
		state, holders := now.receipt(&all[i])
		receipts = append(receipts, erasureMessage(&all[i], state, append(holders, topics[i]...)))
	}
	s.addRemainingCopies(ctx, remaining, receipts)
	return receipts
}

// listPage returns a page of records in the order of their names, and the token of the next page. The records of a
// deleted topic may be in any shard.
func (s *Erasures) listPage(ctx context.Context, q listRequest) (page []eraseResult, next string, _ error) {
	info, err := s.o.Topic(ctx, q.Topic)
	if errs.CodeOf(err) == errs.NotFound {
		info.Shards = slices.Sorted(maps.Keys(s.o.Replicas()))
	} else if err != nil {
		return nil, "", err
	}
	page, err = s.listShards(ctx, q, info.Shards)
	slices.SortFunc(page, func(a, b eraseResult) int {
		return cmp.Or(cmp.Compare(a.Name(), b.Name()), a.Requested.Compare(b.Requested))
	})
	if len(page) > q.Limit {
		page = page[:q.Limit]
		next = page[q.Limit-1].Name()
	}
	return page, next, err
}

// eachRecord visits a topic's records, or those of the given keys, until visit returns false.
func (s *Erasures) eachRecord(ctx context.Context, topic string, keys []string, visit func(*eraseResult) bool) error {
	q := listRequest{Topic: topic, Keys: keys, Limit: defaultPage, Coverage: true}
	for {
		page, next, err := s.listPage(ctx, q)
		for i := range page {
			if !visit(&page[i]) {
				return nil
			}
		}
		if err != nil || next == "" {
			return err
		}
		q.After = next
	}
}

// listShards lists the erasures of all nodes. It needs the leader of each given shard, because a partial list would
// deny that an erasure exists.
func (s *Erasures) listShards(ctx context.Context, q listRequest, shards []uint32) ([]eraseResult, error) {
	all, missing, err := fanOutToLeaders(ctx, s, methodList, q, s.handleList, shards)
	if len(missing) > 0 {
		err = errs.New(errs.NoLeader, "cannot list the erasures of topic %s because shard %d has no reachable leader; retry", q.Topic, missing[0])
	}
	return all, err
}

// handleList lists the erasures of the shards that this node leads. It returns at least one more than the limit if
// there is a next page.
func (s *Erasures) handleList(ctx context.Context, q listRequest) (all []eraseResult, err error) {
	if q.Coverage {
		all = []eraseResult{{Listed: []uint32{}}}
	}
	for _, w := range s.r.workers.all() {
		if q.Coverage {
			all[0].Listed = append(all[0].Listed, w.Number)
		}
		some, err := w.list(ctx, &q)
		if err != nil {
			return nil, err
		}
		if len(some) == 0 {
			continue
		}
		record, err := loadCoverage(ctx, w.Log, coverage.TopicKey(q.Topic))
		if err != nil {
			return nil, err
		}
		end, _, err := w.Shard.End(ctx, true)
		if err != nil {
			return nil, err
		}
		tracer := w.newTracer()
		search := &keySearch{}
		for i := range some {
			f := &some[i]
			if f.End == 0 {
				if err := tracer.inheritInCopy(ctx, w.Log, &f.Erasure); err != nil {
					return nil, err
				}
			}
			f.History = end.History
			f.Unread = record.Unread
			f.NextBatch = w.eraseJob.pauseEnd()
			f.Deleted = w.tombstoneTime(ctx, &f.Erasure)
			if q.Reported {
				f.Erasure, _ = tracer.reported(ctx, &f.Erasure)
				f.HasSnapshot = w.hasSnapshot(&f.Erasure)
			}
			f.RowKeysIncomplete = w.lacksRowKeys(ctx, &f.Erasure, search)
		}
		all = append(all, some...)
	}
	return all, nil
}

// tombstoneTime returns the recorded time of an erasure's tombstone, or zero if it has none that can be read.
func (w *Worker) tombstoneTime(ctx context.Context, e *event.Erasure) time.Time {
	if e.Event != "" || e.End == 0 {
		return time.Time{}
	}
	r, err := w.readOne(ctx, event.ReadSpec{Topic: []byte(e.Topic), Key: []byte(e.Key), From: event.Point{Kind: event.Number, Number: e.End}})
	if err != nil || r == nil || r.Revision != e.End {
		return time.Time{}
	}
	return r.RecordedTime
}

// list returns a page of a shard's erasures, followed by the next erasure if there is one.
func (w *Worker) list(ctx context.Context, q *listRequest) (all []eraseResult, err error) {
	if len(q.Keys) == 0 {
		for _, prefix := range []string{q.Topic + "/", q.Topic + ":"} {
			if all, err = w.listFrom(ctx, q, prefix, all); err != nil {
				return nil, err
			}
		}
		return all, nil
	}
	var events []string
	for _, key := range q.Keys {
		whole := event.Erasure{Topic: q.Topic, Key: key}
		events = append(events, whole.EventsName())
		e, at, err := w.erasure(ctx, whole.Name())
		if err != nil {
			return nil, err
		}
		if e != nil && !e.Unmatched && whole.Name() > q.After {
			all = append(all, eraseResult{Erasure: *e, Shard: w.Number, Asked: true, Recorded: at})
		}
	}
	slices.Sort(events) // pages must be contiguous in name order
	for _, prefix := range slices.Compact(events) {
		if all, err = w.listFrom(ctx, q, prefix, all); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// listFrom appends the erasures whose names start with prefix.
func (w *Worker) listFrom(ctx context.Context, q *listRequest, prefix string, all []eraseResult) ([]eraseResult, error) {
	after := q.After
	if after > prefix && !strings.HasPrefix(after, prefix) {
		return all, nil
	}
	for more := true; more && len(all) <= q.Limit; {
		var some []event.StreamHead
		var err error
		some, more, err = w.Log.Streams([]byte(event.Erasures), []byte(prefix), []byte(after), after != "", q.Limit+1)
		if err != nil {
			return nil, err
		}
		for _, one := range some {
			after = string(one.Key)
			e, at, err := w.erasure(ctx, after)
			if err != nil {
				return nil, err
			}
			if e != nil && !e.Unmatched {
				all = append(all, eraseResult{Erasure: *e, Shard: w.Number, Asked: true, Recorded: at})
			}
		}
	}
	return all, nil
}

// collectFileProgress asks every node for its fileProgress.
func (s *Erasures) collectFileProgress(ctx context.Context) map[string]fileProgress {
	all := map[string]fileProgress{s.o.Self: s.localProgress(ctx)}
	for _, f := range methodFiles.Collect(ctx, s.o.CallPeers, peer.Empty{}) {
		all[f.Node] = f
	}
	return all
}

// clusterState holds the cluster-wide inputs to an erasure receipt.
type clusterState struct {
	files     map[string]fileProgress // by node
	replicas  map[uint32][]string
	removed   []string
	viewNodes map[string][]string // the nodes that may have views, by topic
	readers   []Reader
	backups   []Backup
	now       time.Time

	repositories []event.ErasureRepository
}

// collectClusterState collects the inputs to the receipts of the given erasures.
func (s *Erasures) collectClusterState(ctx context.Context, all []eraseResult) *clusterState {
	shards := map[uint32]bool{}
	for i := range all {
		shards[all[i].Shard] = true
	}
	// Readers come first, so that the report on a file is at least as new as the progress of its subscription.
	readers := s.o.Readers(ctx, slices.Sorted(maps.Keys(shards)))
	o := &clusterState{files: s.collectFileProgress(ctx), replicas: s.o.Replicas(), removed: s.o.Removed(), readers: readers, now: s.r.o.Clock.Now()}
	o.repositories = s.repositories()
	o.viewNodes = map[string][]string{}
	for i := range all {
		if topic := all[i].Topic; s.o.ViewNodes != nil && o.viewNodes[topic] == nil {
			o.viewNodes[topic] = s.o.ViewNodes(topic)
		}
	}
	if s.o.Backups != nil && len(all) > 0 {
		o.backups = s.o.Backups(ctx)
	}
	return o
}

// receipt returns the state of an erasure and the parties that may still have its events.
func (o *clusterState) receipt(f *eraseResult) (state string, holders []Holder) {
	for _, node := range o.replicas[f.Shard] {
		if reason := f.nodeCopyReason(node, o.files); reason != "" {
			holders = append(holders, Holder{HolderNode, node, reason})
		}
	}
	holders = append(holders, o.viewHolders(f, holders)...)
	switch {
	case !f.Removed:
		state = StateRequested
	case len(holders) > 0, len(f.Reimport) > 0:
		state = StateRemoved
	default:
		state = StateErased
	}
	holders = append(holders, f.reimportHolders()...)
	for i := range o.backups {
		holders = append(holders, o.backups[i].holders(&f.Erasure, o.now)...)
	}
	holders = append(holders, o.formerRepositories(&f.Erasure)...)
	for _, node := range o.removed {
		holders = append(holders, Holder{HolderRemovedNode, node, "removed from the cluster; its disk may contain the events until its data directory is deleted"})
	}
	holders = append(holders, f.unreadHolders()...)
	for i := range o.readers {
		r := &o.readers[i]
		known := func(h Holder) bool { return h.Kind == r.Kind && h.Name == r.Name }
		if reason := f.readerCopyReason(r); reason != "" && !slices.ContainsFunc(holders, known) {
			holders = append(holders, Holder{r.Kind, r.Name, reason})
		}
	}
	for _, node := range slices.Sorted(maps.Keys(o.files)) {
		holders = append(holders, o.files[node].Sinks...)
	}
	return state, holders
}

// readerCopyReason describes the copies of the erased events that a reader may have written elsewhere. It returns "" if
// none are known.
func (f *eraseResult) readerCopyReason(r *Reader) string {
	had := r.Offset >= f.Offset
	switch {
	case r.Shard != f.Shard || !r.Reads(f.Topic) || f.Event != "" && !had:
		return ""
	case f.Event != "":
		return "may have received the event and is not notified of its erasure; clean up its output manually"
	case slices.ContainsFunc(r.Parked[f.Topic], f.coversParked):
		return fmt.Sprintf("the stream is blocked by a failed event; run \"gesta subscriptions replay %s %s\" to deliver the deletion", r.Name,
			usertext.ShellWord(f.Topic+"/"+f.Key))
	case !had && r.Kind == HolderSource: // a restore erases the copies itself
		return "has not reached the deletion yet; its topic may have the data until then"
	case !had:
		return "has not reached the deletion yet; its sink keeps the data until then"
	case f.precedes(r.Restarted):
		return "was restarted after the deletion was requested, or has passed an undelivered deletion since, and may have skipped it; " + r.Remedy
	}
	return r.Residue
}

// precedes reports whether the stream may have been deleted before a restart, whose time has millisecond precision.
func (f *eraseResult) precedes(restart time.Time) bool {
	return !restart.IsZero() && !restart.Before(f.deletionTime().Truncate(time.Millisecond))
}

// deletionTime returns when the stream was deleted or, if the record represents others, the first of them.
func (f *eraseResult) deletionTime() time.Time {
	if f.represents != nil {
		return f.represents.Deletion
	}
	return earlier(f.Requested, cmp.Or(f.Deleted, f.Requested))
}

// nodeCopyReason returns the reason why a node may still have the erased events, or "" if it does not have them.
func (f *eraseResult) nodeCopyReason(node string, nodes map[string]fileProgress) string {
	there, answers := nodes[node]
	upTo, known := there.UpTo[f.Shard]
	checked, checks := there.Checked[f.Shard]
	awaitsRewrite := f.Removal == 0 || upTo < f.Removal
	switch {
	case !answers:
		return "unreachable; it will erase the events when it returns"
	case f.Cause == event.CauseCopy && f.Due.IsZero():
		return "the rewriting of its files is being scheduled"
	case f.Removal == 0 && f.Due.IsZero():
		return "files will be rewritten once enough of their events have been deleted; use gesta erase to set a deadline"
	case awaitsRewrite && f.NextBatch.After(f.Due):
		return "files may not be rewritten before " + f.NextBatch.Format("2006-01-02 15:04:05 MST") +
			", because the shard batches rewrites to limit its number of small segments"
	case f.Removal == 0:
		return "files will be rewritten at " + f.Due.Format("2006-01-02 15:04 MST") + " or later"
	case !known || upTo < f.Removal || (checks && checked < f.Recorded):
		return "files are being rewritten"
	}
	return ""
}

// all returns the workers, sorted by shard.
func (a *workers) all() (all []*Worker) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, number := range slices.Sorted(maps.Keys(a.by)) {
		all = append(all, a.by[number])
	}
	return all
}
