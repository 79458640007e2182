package shard

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.uber.org/goleak"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestMain(m *testing.M) {
	_ = flag.Set("rapid.checks", modelChecks) // the command line may override this
	goleak.VerifyTestMain(m)
}

// fataler is the part of a test that a rig needs. Rapid tests implement it too.
type fataler interface {
	Helper()
	Fatal(args ...any)
	Fatalf(format string, args ...any)
}

// fixture is a shard whose log is on a simulated disk, with segments so small that it constantly rolls and seals them. Its
// index and per-segment tables are on another file system.
type fixture struct {
	t      fataler
	disk   *crashfs.FS
	faults *faultfs.FS
	clock  *clock.Manual
	o      Options
	mem    *vfs.MemFS
	s      *Shard
}

var fixtureStart = time.Date(2024, 5, 6, 7, 8, 9, 0, time.UTC)

func smallLimits() limits.Limits {
	l := limits.Default()
	l.SegmentBytes, l.EntryBytes, l.CommitBytes, l.CommitEvents = 8<<10, 1<<10, 1<<10, 16
	l.IDWindowEvents, l.IDWindow = 1000, time.Hour
	l.HeadsCacheBytes, l.BlockCacheBytes = 1<<20, 1<<20
	return l
}

func newFixture(t fataler) *fixture {
	r := &fixture{t: t, disk: crashfs.New(1), clock: clock.NewManual(fixtureStart), mem: vfs.NewMem()}
	r.o = Options{
		Config: Config{
			Number: 1, Cluster: "test", Replica: 1, Limits: smallLimits(), NewHistory: func() uint64 { return 7 },
			Logger: slog.New(slog.DiscardHandler), Listener: &Listener{},
		},
		Dir: "shard", IndexDir: "index", Voters: []uint64{1}, Clock: r.clock, ReadTimeout: testkit.Timeout,
		tune: func(o *index.Options) { o.FS = r.mem },
	}
	if testkit.IsPacked() {
		r.o.Compression = packEverything()
	}
	r.use(r.disk)
	return r
}

// use sets the disk for the next open.
func (r *fixture) use(d *crashfs.FS) {
	r.disk, r.faults = d, faultfs.New(d)
	r.o.FS = r.faults
}

func (r *fixture) open() *fixture {
	r.t.Helper()
	if err := r.tryOpen(); err != nil {
		r.t.Fatal(err)
	}
	return r
}

// mustServe waits until the shard has its settings and a leader.
func (r *fixture) mustServe() *fixture {
	r.t.Helper()
	if err := r.s.Barrier(context.Background()); err != nil {
		r.t.Fatal(err)
	}
	return r
}

func (r *fixture) tryOpen() (err error) {
	if err := r.mem.MkdirAll(r.o.Dir, 0o755); err != nil {
		return err
	}
	r.s, err = Open(r.o)
	return err
}

// close closes the shard. It ignores errors, since a test may have broken the disk on purpose.
func (r *fixture) close() {
	if r.s != nil {
		_ = r.s.Close()
		r.s = nil
	}
}

func (r *fixture) append(c *event.Commit) (event.Outcome, error) {
	ctx, done := context.WithTimeout(context.Background(), time.Minute)
	defer done()
	return r.appendWithin(ctx, c)
}

func (r *fixture) appendWithin(ctx context.Context, c *event.Commit) (o event.Outcome, err error) {
	for {
		if o, err = r.s.Append(ctx, c); !r.awaitSealingBacklog(err) {
			return o, err
		}
	}
}

// awaitSealingBacklog reports whether an append was rejected because of a sealing backlog, and if so waits for the backlog to
// clear. With such small segments, the maintainer can fall that far behind the appends.
func (r *fixture) awaitSealingBacklog(err error) bool {
	if err == nil || errs.As(err).Details["reason"] != "sealing" {
		return false
	}
	for r.s.Running() && r.s.Status().Rejection != nil {
		runtime.Gosched()
	}
	return true
}

func (r *fixture) mustAppend(c *event.Commit) event.Outcome {
	r.t.Helper()
	o, err := r.append(c)
	if err != nil {
		r.t.Fatal(err)
	}
	return o
}

// submit submits a call and returns the channel on which it completes. A second completion fails the test.
func (r *fixture) submit(c *event.Commit, deadline time.Time) <-chan *event.Call {
	got := make(chan *event.Call, 2)
	r.s.Submit([]*event.Call{{Commit: c, Deadline: deadline, Done: func(c *event.Call) { got <- c }}})
	return got
}

// waitForLoop waits for a full iteration of the shard's loop, after which earlier submissions are validated as far as
// possible.
func (r *fixture) waitForLoop() {
	for range 2 { // the first iteration may have started earlier
		was := r.s.status.Load()
		for r.s.status.Load() == was {
			r.s.mail.wake()
			runtime.Gosched()
		}
	}
}

// read returns all events of a non-following read.
func (r *fixture) read(spec event.ReadSpec) (events [][]byte, err error) {
	ctx, done := context.WithTimeout(context.Background(), time.Minute)
	defer done()
	reader, err := r.s.Read(ctx, spec)
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	events, _, err = drain(ctx, reader)
	return events, err
}

// ids returns the IDs of all events in log order.
func (r *fixture) ids() []string {
	r.t.Helper()
	events, err := r.read(event.ReadSpec{Scope: event.ScopeAll})
	if err != nil {
		r.t.Fatal(err)
	}
	return idsOf(r.t, events)
}

func idsOf(t fataler, events [][]byte) (ids []string) {
	t.Helper()
	for _, b := range events {
		var v eventwire.View
		if err := eventwire.ViewRecorded(b, &v); err != nil {
			t.Fatal(err)
		}
		ids = append(ids, string(v.ID))
	}
	return ids
}

func wantCode(t fataler, err error, want errs.Code) {
	t.Helper()
	if errs.CodeOf(err) != want || err == nil {
		t.Fatalf("got %v, want %s", err, want)
	}
}

// fill appends single-event commits until the log has started the given number of additional segments.
func (r *fixture) fill(name string, segments int) (ids []string) {
	r.t.Helper()
	want := r.s.Status().Segments + segments
	for i := 0; r.s.Status().Segments < want; i++ {
		id := fmt.Sprintf("%s-%d", name, i)
		r.mustAppend(one("filler", name, event.Expect{}, id))
		ids = append(ids, id)
	}
	return ids
}

// corruptEvent flips a bit in the payload of a segment's last event. A fixed offset could hit a mark instead, which the
// log writes whenever it is idle.
func (r *fixture) corruptEvent(segment seglog.Segment) {
	r.t.Helper()
	name := filepath.Join(r.o.Dir, segment.Name)
	b, err := r.disk.Bytes(name)
	if err == nil {
		err = r.disk.Flip(name, int64(bytes.LastIndex(b, []byte(`{"id":`))))
	}
	if err != nil {
		r.t.Fatal(err)
	}
}

// drain returns all events of a non-following reader and its final position.
func drain(ctx context.Context, r event.Reader) (events [][]byte, at position.Position, err error) {
	for {
		b, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			return events, at, nil
		}
		if err != nil {
			return events, at, err
		}
		for _, e := range b.Events {
			events = append(events, bytes.Clone(e))
		}
		at = b.Position
	}
}
