package shard

import (
	"sync"
	"time"

	indexfs "github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/localcache"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Options configures a Shard.
type Options struct {
	Config
	FS vfs.FS
	// Dir is the shard's directory. IndexDir is the directory of its index, which can be deleted and rebuilt.
	Dir, IndexDir string
	// IndexFS is the file system of the index and of the tables next to the segments. If nil, it is the operating
	// system's.
	IndexFS IndexFS
	// Cache stores the progress of the check for erased events. It may be nil.
	Cache *localcache.Cache
	// MinFreeDisk is the free space below which the node rejects appends.
	MinFreeDisk uint64
	// Compression selects the segments to pack. It may be nil.
	Compression *Compression
	// NeededByBackup is like the argument of DelayRemovals, but applies from the start, and also receives the last sealed
	// entry. It may be nil.
	NeededByBackup func(entry, sealed uint64) bool
	// Voters lists the initial members of a new shard's group. If it is empty, the replica is not new, and Open fails
	// if the directory has lost it.
	Voters []uint64
	// RecordReplica, if set, durably records outside the shard's directory that this replica exists, so that the loss
	// of the directory can be detected. Open calls it before the replica participates in the group.
	RecordReplica func() error
	Clock         clock.Clock
	// ReadTimeout is how long a read waits for a leader to confirm the commit index. It defaults to 5 seconds.
	ReadTimeout time.Duration
	// OthersMayServe reports whether another node may be in contact with a leader of the shard. It may be nil.
	OthersMayServe func() bool
	// Scheduler coordinates the ticks and writes of all shards on a node. It may be nil if there is only one.
	Scheduler *replica.WriteScheduler
	// Send sends messages to peers. It must not block, and may be nil for a single replica.
	Send func([]*pb.Message)
	// OnSnapshotOffer is called with a leader's snapshot offer when this replica is too far behind for log replication.
	// The host should call Fetch, close the shard, call Install, reopen the shard, and call ReportSnapshot on the
	// leader. The offer is repeated every few seconds. OnSnapshotOffer must not block. If it is nil, the replica never
	// catches up.
	OnSnapshotOffer func(Manifest)
	// OnLeadership, if set, is called with the term once this replica serves appends as the leader, and with 0 when it
	// stops. It must not block.
	OnLeadership func(s *Shard, term uint64)
	// Divert takes over the calls for Kafka-backed topics and returns the others. IsKafkaBacked reports whether a topic
	// is Kafka-backed. Both may be nil.
	Divert        func([]*event.Call) []*event.Call
	IsKafkaBacked func(topic string) bool
	// AuditPolicy, if set, returns the current audit policy.
	AuditPolicy func() *event.AuditPolicy
	// JSON, if set, converts an event's non-JSON payload to JSON for filter expressions.
	JSON func(*eventwire.View) []byte
	// LogListener and IndexListener receive notifications from the log and the index.
	LogListener   *seglog.Listener
	IndexListener *index.Listener

	// tune changes the index's options, for tests.
	tune func(*index.Options)
	// Health receives the problems of removing deleted events from the files. It may be nil.
	Health *health.Registry
}

// IndexFS is the file system interface that the index uses.
type IndexFS = indexfs.FS

// Shard is a running replica of a shard. It is safe for concurrent use.
//
// Methods that need the leader or the Raft state post a request to the main loop through the mailbox. Methods that
// only read locally applied data are promoted from the embedded store.
type Shard struct {
	store
	admission admission
	mail      mailbox
	pump      *replica.Pump // writes entries to disk in its own goroutine
	maint     *maintainer
	contacts  contactChecks

	stop  chan struct{}  // closed by Close to stop the main loop
	group sync.WaitGroup // all goroutines of the shard
	once  sync.Once      // makes Close idempotent
}

// diskFull is called by the disk writer when it starts or stops waiting for disk space. It rejects new appends while
// reason is not nil.
func (s *Shard) diskFull(reason error) {
	if reason == nil {
		s.o.Logger.Info("disk space is available again; storing pending writes")
		s.RejectAppends("storing", nil)
		return
	}
	s.o.Logger.Error("disk is full; pausing in-flight writes and rejecting appends", "error", reason)
	s.RejectAppends("storing", errs.New(errs.NoSpace, "the disk of shard %d is full; nothing was written, free space and retry", s.o.Number))
	s.mail.wake()
}

// Deliver passes Raft messages from peers to the shard.
func (s *Shard) Deliver(ms []*pb.Message) {
	s.mail.post(func(in *inbox) { in.messages = append(in.messages, ms...) })
}

// ReportSnapshot reports to the leader whether a replica has installed the offered segments and reopened, or needs
// another offer.
func (s *Shard) ReportSnapshot(id uint64, installed bool) {
	s.mail.post(func(in *inbox) {
		in.calls = append(in.calls, func(r *replica.Replica) { r.ReportSnapshot(id, installed) })
	})
}

// RejectAppends makes appends fail with e until it is called again with the same cause and a nil error. Causes include
// a full disk and a sealing backlog.
func (s *Shard) RejectAppends(cause string, e *errs.Error) { s.admission.reject(cause, e) }

// Close stops the shard and closes its files. Pending calls fail, and stored entries are kept. It is safe to call more
// than once.
func (s *Shard) Close() error {
	var err error
	s.once.Do(func() {
		close(s.stop)
		s.pump.Close()
		s.maint.close()
		s.group.Wait()
		err = s.closeFiles()
	})
	return err
}
