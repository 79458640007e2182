package restore

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/shard"
)

// maxShardLag is how much of the other shards a consistent restore to the latest state may discard without
// Request.AcceptShardLag. Shards that all have a leader differ by a few seconds.
const maxShardLag = time.Minute

// Request describes a restore.
type Request struct {
	Target repository.Target
	// Timeline is required if several timelines cover the target.
	Timeline string
	// IncludeTimelines lists timelines whose erasures and access control apply although they belong to a copy of the
	// cluster. ExcludeTimelines lists timelines to ignore although they continue it.
	IncludeTimelines, ExcludeTimelines []string
	// DropBackups leaves out the backup resources, so that the restored cluster has no access to the repository.
	DropBackups bool

	// Dir is the data directory to build.
	FS  vfs.FS
	Dir string
	// IndexFS stores the index tables. If it is nil, the operating system does.
	IndexFS shard.IndexFS
	// Workers is the number of concurrent downloads. The default depends on the number of CPUs.
	Workers int

	// Recovery holds the choices for tokens and for old nodes that are still reachable.
	Recovery datadir.Recovery
	// AcceptShardLag permits a restore to the latest consistent state that discards more than maxShardLag.
	AcceptShardLag bool
	// SkipErasuresAfter, if not zero, omits the erasures that were requested after it.
	SkipErasuresAfter time.Time
	// EraseBlockedStreams erases the whole stream of an event that cannot be erased by itself. KeepBlockedEvents keeps
	// the remaining such events.
	EraseBlockedStreams, KeepBlockedEvents bool
}

// Plan describes what a restore will do. Its exported fields are the JSON output of gesta backup restore.
type Plan struct {
	Timeline string `json:"timeline"`
	// Time is the time through which every shard is complete.
	Time   time.Time `json:"time"`
	Shards []Shard   `json:"shards"`
	// ShardLag is set if a shard is so far behind that the latest consistent state discards this much of the others.
	ShardLag time.Duration `json:"shard_lag_ns,omitzero"`
	// ResourcesTime is set if a resource was deleted or renamed between two checkpoints around Time, so that the order is
	// unknown. Such changes after ResourcesTime are not restored.
	ResourcesTime time.Time `json:"resources_time,omitzero"`
	// Erasures lists the erasures that the first start repeats. SkippedErasures counts those that the request omits.
	Erasures        []Erasure `json:"erasures"`
	SkippedErasures int       `json:"skipped_erasures,omitzero"`
	// OmittedErasures lists the records with a deadline that are not repeated because of their causes.
	OmittedErasures []Erasure `json:"omitted_erasures,omitempty"`
	// Owners and SkippedOwners are like Erasures and SkippedErasures, for owners' requests.
	Owners        []Owner `json:"owners,omitempty"`
	SkippedOwners int     `json:"skipped_owners,omitzero"`
	// KnownRequests has an entry for the restored timeline and for each included one.
	KnownRequests []KnownRequests `json:"known_requests"`
	// DamagedCheckpoint is the key of a later checkpoint or a timeline that cannot be read. The erasures and
	// revocations that only it records are lost.
	DamagedCheckpoint string `json:"damaged_checkpoint,omitempty"`
	// OtherTimelines lists the timelines of the cluster's successors and copies.
	OtherTimelines []OtherTimeline `json:"other_timelines,omitempty"`
	// Superseded lists the earlier timelines that also have a latest state, if the request selects none. What they
	// recorded after the restore that began their successor is not restored.
	Superseded []SupersededTimeline `json:"superseded_timelines,omitempty"`
	// AccessMode is enforced or permissive. Like the tokens, it comes from the newest checkpoint of AccessTimeline.
	AccessMode     string `json:"access_mode"`
	AccessTimeline string `json:"access_timeline"`
	// DroppedBackups names the backup resources that the request leaves out.
	DroppedBackups []string `json:"dropped_backups,omitempty"`
	// Tokens names the tokens in the newest checkpoint.
	Tokens      []string `json:"tokens,omitempty"`
	KafkaTopics []string `json:"kafka_backed_topics,omitempty"`
	// Bytes is the size of the logs to download.
	Bytes int64 `json:"bytes"`
	// Resumes is set if the directory contains an interrupted restore.
	Resumes bool `json:"resumes,omitzero"`

	repo    *repository.Repository
	request Request
	catalog *repository.Catalog
	objects *repository.Plan
	meta    *meta.RestoredState
	// candidates and ownerCandidates are the erasures that the restored logs may lack, oldest first.
	candidates      []repository.Erasure
	ownerCandidates []Owner
	// accessSources are the later timelines that may provide the access control, oldest first. opensAccess is set if
	// that ends the enforcement of the restored timeline.
	accessSources []*repository.Summary
	opensAccess   bool
	// lowSpace is set if the volume has less than twice the size of the uncompressed logs.
	lowSpace bool
}

// Shard describes where a shard's log is cut.
type Shard struct {
	Number     uint32 `json:"shard"`
	LastOffset uint64 `json:"last_offset"`
	// BackedUpOffset and BackedUpTime describe the shard's last event in the backup.
	BackedUpOffset uint64    `json:"backed_up_offset"`
	BackedUpTime   time.Time `json:"backed_up_time,omitzero"`
	// ClockAhead is set if recorded times were in the future, so that the cut is at a checkpoint instead of a time.
	ClockAhead bool `json:"clock_ahead,omitzero"`
}

// Prepare plans a restore. It reads the repository and writes nothing.
func Prepare(ctx context.Context, repo *repository.Repository, q Request) (*Plan, error) {
	if q.Target.EachShardLatest && !isLatest(q.Target) {
		return nil, errs.New(errs.Invalid, "--each-shard-latest requires --at latest").With("field", "each-shard-latest")
	}
	p := &Plan{repo: repo, request: q}
	var err error
	if p.Resumes, err = datadir.CheckRestoreDir(q.FS, q.Dir); err != nil {
		return nil, err
	}
	if err := p.selectObjects(ctx); err != nil {
		return nil, err
	}
	if err := p.avoidingDamage(func() error { return p.loadMeta(ctx) }); err != nil {
		return nil, err
	}
	if err := p.avoidingDamage(func() error { return p.survey(ctx) }); err != nil {
		return nil, err
	}
	return p, nil
}

// selectObjects selects the timeline and the objects to restore.
func (p *Plan) selectObjects(ctx context.Context) error {
	target := p.request.Target
	all, err := p.request.survey(ctx, p.repo)
	if err != nil {
		return err
	}
	candidates, err := Candidates(all, p.request.Timeline, target)
	if err != nil {
		return err
	}
	own, err := selectTimeline(all, candidates, target)
	if err != nil {
		return err
	}
	for _, s := range candidates[:len(candidates)-1] { // own is the last
		p.Superseded = append(p.Superseded, SupersededTimeline{ID: s.ID, Ended: s.Active.UTC()})
	}
	p.catalog = own.Catalog
	if isLatest(target) {
		if p.catalog, err = p.repo.Extend(ctx, p.catalog); err != nil {
			return err
		}
	}
	if p.objects, err = p.catalog.Plan(target); errs.CodeOf(err) == errs.NotFound && p.catalog.Broken != nil {
		return errs.New(errs.Corrupt, "%w, so the later checkpoints cannot be used: %s", p.catalog.Broken, errs.As(err).Message)
	} else if err != nil {
		return explainGap(err, p.catalog, target.Time)
	}
	p.DamagedCheckpoint = repository.DamagedKey(p.catalog.Broken)
	p.Timeline, p.Time, p.Bytes = p.catalog.Timeline.ID, p.objects.Time.UTC(), p.objects.Bytes()
	if p.objects.Discarded > maxShardLag && !target.EachShardLatest {
		p.ShardLag = p.objects.Discarded
	}
	return p.relateTimelines(ctx, all, own)
}

// avoidingDamage runs read. If an object is missing or corrupt and others have the same content, it selects those and
// runs read again.
func (p *Plan) avoidingDamage(read func() error) error {
	for tried := map[string]bool{}; ; {
		err := read()
		key := repository.DamagedKey(err)
		if key == "" || tried[key] {
			return err
		}
		tried[key], p.catalog = true, p.catalog.WithDamaged(key)
		other, unplannable := p.catalog.Plan(p.request.Target)
		if unplannable != nil || !sameState(other, p.objects) {
			return err
		}
		p.objects = other
	}
}

// sameState reports whether two sets of objects restore the same events and metadata. Their named cursors may differ,
// since an older cursor only repeats events.
func sameState(a, b *repository.Plan) bool {
	return a.Time.Equal(b.Time) && a.Meta.Key == b.Meta.Key && a.NewestMeta.Key == b.NewestMeta.Key &&
		slices.EqualFunc(a.Shards, b.Shards, func(a, b repository.ShardPlan) bool {
			return a.Chain == b.Chain && a.MaxIndex == b.MaxIndex && a.MaxTime == b.MaxTime
		})
}

// loadMeta reads the states of the meta group and the named cursors.
func (p *Plan) loadMeta(ctx context.Context) (err error) {
	read := func(m *repository.Meta) (content []byte) {
		if m != nil && err == nil {
			content, err = p.repo.ReadAll(ctx, m.Object)
		}
		return content
	}
	b := meta.BackupStates{Before: read(&p.objects.Meta), Next: read(p.objects.NextMeta), Time: p.Time}
	own, cursors := read(&p.objects.NewestMeta), read(p.objects.Cursors)
	if err == nil {
		b.Newest, err = p.readAccessState(ctx, own)
	}
	if err != nil {
		return err
	}
	if cursors != nil {
		if err := json.Unmarshal(cursors, &b.Cursors); err != nil {
			return errs.New(errs.Corrupt, "cannot decode the named cursors in %s: %w", p.objects.Cursors.Key, err)
		}
	}
	if p.meta, err = meta.NewRestoredState(b); err != nil {
		return err
	}
	p.Tokens, p.KafkaTopics = p.meta.Access().Tokens.Keys(), slices.Sorted(maps.Keys(p.meta.KafkaBackedTopics()))
	if next := p.objects.NextMeta; p.meta.Undated && p.Time.After(p.objects.Meta.Until) && p.Time.After(next.NotBefore) {
		p.ResourcesTime = slices.MaxFunc([]time.Time{p.objects.Meta.Until, next.NotBefore}, time.Time.Compare).UTC()
	}
	if p.request.DropBackups {
		backups, _, _ := p.meta.Resources(resource.KindBackup)
		for i := range backups {
			p.DroppedBackups = append(p.DroppedBackups, backups[i].Name)
		}
		p.meta.DropResources(resource.KindBackup)
	}
	return p.describeAccess(own)
}

// describeAccess sets the plan's access mode. own is the newest state of the restored timeline.
func (p *Plan) describeAccess(own []byte) error {
	if p.AccessMode = "enforced"; p.meta.Access().Enforced {
		return nil
	}
	if p.AccessMode = "permissive"; p.AccessTimeline == p.Timeline {
		return nil
	}
	state, err := meta.NewRestoredState(meta.BackupStates{Before: own})
	p.opensAccess = err == nil && state.Access().Enforced
	return err
}

// importerOf returns the name of a source that ingests a topic from another system, or "" if there is none.
func (p *Plan) importerOf(topic string) string {
	sources, _, _ := p.meta.Resources(resource.KindSource)
	for i := range sources {
		if s, err := sources[i].Source(); err == nil && s.Events == nil && s.MayIngest(topic) {
			return sources[i].Name
		}
	}
	return ""
}

// keepsState reports whether a topic's retention policy names a snapshot type.
func (p *Plan) keepsState(topic string) bool {
	r, exists := p.meta.Resource(resource.KindTopic, topic)
	if !exists {
		return false
	}
	t, err := r.Topic()
	return err == nil && t.Keep != nil && t.Keep.State != ""
}

// MissingChoices returns an error for each choice that the request has yet to make.
func (p *Plan) MissingChoices() (missing []error) {
	if p.ShardLag > 0 && !p.request.AcceptShardLag {
		missing = append(missing, errs.New(errs.Conflict, "a shard's backup ends at %s, so the latest consistent state discards %s of the other shards; pass --accept-shard-lag to accept that, or --each-shard-latest to restore all of each shard",
			formatTime(p.Time), p.ShardLag.Round(time.Second)).With("field", "each-shard-latest"))
	}
	if p.opensAccess && !slices.Contains(p.request.IncludeTimelines, p.AccessTimeline) {
		missing = append(missing, errs.New(errs.Conflict, "timeline %s enforces access control, but the later timeline %s does not; pass --include-timeline %[2]s to restore in permissive mode, or --exclude-timeline %[2]s if it belongs to a copy",
			p.Timeline, p.AccessTimeline).With("field", "include-timeline"))
	}
	if len(p.Tokens) > 0 && p.request.Recovery.Tokens == datadir.RequireTokenPolicy {
		missing = append(missing, errs.New(errs.Conflict, "the backup contains access tokens: %s. Any of them that was revoked after the last checkpoint would become valid again; pass --keep-tokens to accept that, or --drop-tokens to revoke them all",
			strings.Join(p.Tokens, ", ")).With("field", "keep-tokens"))
	}
	if err := p.checkErasures(); err != nil {
		missing = append(missing, err)
	}
	return missing
}

// checkOldNodes returns an error if a node of the backed-up cluster is reachable and the request does not allow that.
func (p *Plan) checkOldNodes() error {
	if p.request.Recovery.AllowReachableNodes {
		return nil
	}
	return p.request.Recovery.CheckUnreachable(p.meta.Members())
}

// survey finds each shard's last offset and the erasures to repeat. It reads as little of the logs as it can, which is
// usually the object that contains the cut.
func (p *Plan) survey(ctx context.Context) error {
	erasures, scratch := p.newScan(), &memoryScratch{}
	p.Shards = nil
	for _, sp := range p.objects.Shards {
		last, err := p.surveyShard(ctx, sp, erasures, scratch)
		if err != nil {
			return err
		}
		s := Shard{Number: sp.Chain.Shard, LastOffset: last, BackedUpOffset: sp.End.Offset, ClockAhead: sp.ClockAhead}
		if sp.End.Recorded != 0 {
			s.BackedUpTime = time.Unix(0, sp.End.Recorded).UTC()
		}
		p.Shards = append(p.Shards, s)
	}
	p.resolveErasures(erasures)
	return nil
}

// surveyShard passes the entries that concern the erasures to a scan, and returns the shard's last offset.
func (p *Plan) surveyShard(ctx context.Context, sp repository.ShardPlan, erasures *erasureScan, scratch vfs.FS) (lastOffset uint64, err error) {
	since := erasures.since(&sp)
	if since == never && sp.End.Index <= sp.MaxIndex && sp.End.Recorded <= sp.MaxTime {
		return sp.End.Offset, nil
	}
	for _, file := range sp.Files {
		if lastOffset = max(lastOffset, file.LastOffset); file.LastTime < since {
			continue
		}
		if err := p.download(ctx, file.Object, scratch, file.Key, func(int64) {}); err != nil {
			return 0, err
		}
		if err := newLogScan(sp.Chain.Shard, erasures).addFile(ctx, file, scratch, file.Key); err != nil {
			return 0, err
		}
	}
	// Skip the objects that end before both the cut and the erasures.
	for len(sp.Tail) > 1 && sp.Tail[0].LastTime < since && sp.Tail[0].LastTime <= sp.MaxTime && sp.Tail[0].Last <= sp.MaxIndex {
		skipped := sp.Tail[0].Span
		lastOffset, sp.Files, sp.Tail = max(lastOffset, skipped.LastOffset), []repository.Segment{{Span: skipped}}, sp.Tail[1:]
	}
	scan := newLogScan(sp.Chain.Shard, erasures)
	err = p.repo.ReadTail(ctx, sp, scratch, "", scan.add)
	return cmp.Or(scan.decoder.LastOffset, lastOffset), err
}
