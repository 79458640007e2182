package node

import (
	"context"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/backup"
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/shard"
)

// backupBytesPerSecond limits the rate at which a node reads sealed segments for backups.
const backupBytesPerSecond = 64 << 20

// WithS3 enables backups to S3-compatible stores. open returns the store at a location, and must not perform I/O.
func WithS3(open func(*resource.BackupS3) (objects.Store, error)) Option {
	return func(o *options) { o.openS3 = open }
}

// startBackups registers the backup API, and backs up the shards that this node leads.
func (n *Node) startBackups(o *options) {
	n.backups = backup.NewServer(backup.Options{
		Meta: n.engine.host.Meta(), Nodes: backupNodes{otherNodes{n.engine}}, Cluster: func() string { return n.dataDir.Identity().ClusterID },
		FS: o.fs, Dir: n.config.Data,
		OpenStore: backup.Stores{FS: o.fs, MinFreeDisk: uint64(n.config.MinFreeDisk), OpenS3: o.openS3}.Open,
		Secret: func(name string) (string, error) {
			if o.readSecret == nil {
				return "", errs.New(errs.Invalid, "this server has no secrets")
			}
			return o.readSecret(name)
		},
		Secrets: o.secrets, Limiter: shard.NewRateLimiter(backupBytesPerSecond), Clock: o.clock, Logger: n.log.With("part", "backup"),
		Health: n.health, EraseEvery: n.config.EraseEvery,
	})
	n.engine.backups.Store(n.backups)
	n.metrics.backupMetrics(n.backups.CachedStatuses, o.clock.Now)
	gestav1.RegisterBackupsServer(n.gateway.Admin(), n.backups)
	n.backups.ServePeers(&n.engine.mux)
	n.engine.router.RegisterWorker("backups", health.WorkerStalled, func(ctx context.Context, lead router.LeaderHandle) {
		if replica := n.engine.awaitReplica(ctx, lead.Shard); replica != nil {
			n.backups.RunOnLeader(ctx, lead.Shard, leaderLog{replica.BackupLog(), replica, lead.Term})
		}
	})
}

// neededByBackup implements shard.Options.NeededByBackup. The shards open before the backups start.
func (e *engine) neededByBackup(number uint32, entry, sealed uint64) bool {
	if backups := e.backups.Load(); backups != nil {
		return backups.Needs(number, entry, sealed)
	}
	declared, _, _ := e.host.Meta().Resources(resource.KindBackup)
	return slices.ContainsFunc(declared, func(r resource.Resource) bool { return !r.Paused })
}

// drainBackups uploads what is pending at the start of a shutdown, while the node still leads its shards. Call the
// result after the last request has completed: a node without a successor then uploads the rest.
func (n *Node) drainBackups(ctx context.Context) (finish func()) {
	drain := func() {
		if err := n.backups.Drain(ctx); err != nil {
			n.log.Warn("failed to upload the last writes to the backup; a restore may lack them until the cluster runs again", "error", err)
		}
	}
	if len(n.engine.host.OtherVoters()) > 0 {
		drain()
		return func() {}
	}
	n.backups.KeepLeading()
	if err := n.backups.Drain(ctx); err != nil { // requests in flight may use up the drain timeout
		n.log.Debug("the backup has not caught up yet", "error", err)
	}
	return drain
}

// leaderLog is the log of a shard's leader in one term.
type leaderLog struct {
	shard.BackupLog
	replica *shard.Shard
	term    uint64
}

// Settle waits until everything that the leader has proposed is applied, and returns the applied index.
func (l leaderLog) Settle(ctx context.Context) (uint64, error) {
	return l.replica.WaitProposalsApplied(ctx, l.term)
}

// backupNodes provides backups with access to the other nodes.
type backupNodes struct{ otherNodes }

// Leader returns the replica ID of a shard's leader, or 0 if none is known.
func (b backupNodes) Leader(number uint32) uint64 { return b.host.Leader(number) }

var byBackup = []string{"backup"}

// backupDocs lists the backup metrics in the order in which backupMetrics emits them.
var backupDocs = []metricDoc{
	{Name: "gesta_backup_recovery_point_age_seconds", Labels: byBackup,
		Help: "Age of the newest restorable time or, if there is none, of the backup. Every node reports it from the last status that it received, so it keeps rising while no backup runs. It reaches 5 minutes in an idle cluster."},
	{Name: "gesta_backup_verification_age_seconds", Labels: byBackup,
		Help: "Time since the backup was last verified or, if it never was, created. Verification runs daily."},
	{Name: "gesta_backup_gaps", Labels: byBackup,
		Help: "Periods between the oldest and the newest restorable time that cannot be restored."},
	{Name: "gesta_backup_failed_deletions", Labels: byBackup,
		Help: "Expired objects that the last expiry could not delete. It is at least 1 if the expiry itself failed."},
	{Name: "gesta_backup_damaged_objects", Labels: byBackup,
		Help: "Objects that a verification found missing or corrupt, and that have not been uploaded again."},
	{Name: "gesta_backup_stored_bytes", Labels: byBackup,
		Help: "Size of the current timeline in the store."},
	{Name: "gesta_backup_pending_bytes", Labels: byBackup,
		Help: "Size of the sealed segments that are not in the backup yet. It is absent if that is unknown, because the backup is not running."},
	{Name: "gesta_backup_oldest_restorable_timestamp_seconds", Labels: byBackup,
		Help: "Oldest restorable time of the current timeline, in Unix time. It is absent if nothing is restorable."},
	{Name: "gesta_backup_state", Labels: []string{"backup", "state"},
		Help: "1 for the backup's current state and 0 for the others: starting, uploading, running, retrying, paused or diverged."},
}

func (m *metrics) backupMetrics(known func() []backup.CachedStatus, now func() time.Time) {
	m.group(backupDocs, func(emit func(int, float64, ...string)) {
		for _, b := range known() {
			recovered, verified := b.Created, b.Created
			if t := b.GetRecoveryPoint(); t != nil {
				recovered = t.AsTime()
			}
			if t := b.GetVerified(); t != nil {
				verified = t.AsTime()
			}
			values := []float64{
				max(0, now().Sub(recovered).Seconds()), max(0, now().Sub(verified).Seconds()), float64(b.GetGaps()),
				float64(b.GetFailedDeletions()), float64(b.GetDamagedObjects()), float64(b.GetStoredBytes()), float64(b.GetPendingBytes()),
			}
			if t := b.GetOldest(); t != nil {
				values = append(values, float64(t.GetSeconds()))
			}
			for i, v := range values {
				if backupDocs[i].Name != "gesta_backup_pending_bytes" || backup.PendingIsKnown(b.GetState(), b.GetPendingBytes()) {
					emit(i, v, b.GetName())
				}
			}
			for _, state := range backup.States {
				value := 0.0
				if state == b.GetState() {
					value = 1
				}
				emit(len(backupDocs)-1, value, b.GetName(), state)
			}
		}
	})
}
