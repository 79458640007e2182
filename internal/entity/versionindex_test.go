package entity

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/localcache"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/event"
)

// scannedTopic is a topic that is read at 100 events per second, with the dispatcher that scans it.
type scannedTopic struct {
	slowLog
	t       *testing.T
	d       *Dispatcher
	cache   *localcache.Cache
	created time.Time
	read    atomic.Int64

	mu    sync.Mutex
	types []string // handlers have produced those that do not start with "direct"
}

func withScannedTopic(t *testing.T, test func(*testing.T, *scannedTopic)) {
	synctest.Test(t, func(t *testing.T) {
		s := &scannedTopic{t: t, created: time.Now()}
		s.cache = &localcache.Cache{FS: vfs.OS(), Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}
		s.restart()
		test(t, s)
	})
}

func (s *scannedTopic) restart() {
	if s.d != nil {
		s.d.Close()
	}
	s.read.Store(0)
	created := s.created
	s.d = Open(Config{
		Limits: limits.Default(), Logger: s.cache.Logger, Cache: s.cache,
		TopicCreated: func(string) time.Time { return created },
	}, s, clock.System())
	s.t.Cleanup(s.d.Close)
}

func (s *scannedTopic) add(typ string, count int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for range count {
		s.types = append(s.types, typ)
	}
}

func (s *scannedTopic) Versions(_ context.Context, _, after string, found func([]byte, uint32, []byte)) (string, error) {
	from, _ := strconv.Atoi(after)
	s.mu.Lock()
	types := s.types
	s.mu.Unlock()
	to := min(from+100, len(types))
	for _, typ := range types[from:to] {
		e := eventwire.Event{Type: typ}
		if !strings.HasPrefix(typ, "direct") {
			e.Metadata = map[string]string{event.CausationID: "c"}
		}
		found([]byte(typ), 0, eventwire.AppendEvent(nil, &e))
		s.read.Add(1)
	}
	if to < len(types) {
		<-time.After(time.Second)
		return strconv.Itoa(to), ErrMoreEvents
	}
	return strconv.Itoa(to), nil
}

// expect checks the result for a build that reads some types.
func (s *scannedTopic) expect(want errs.Code, types ...string) {
	s.t.Helper()
	k := &KindConfig{Name: "account", Events: map[string]EventType{}}
	for _, typ := range types {
		k.Events[typ] = EventType{Versions: []uint32{0}}
	}
	if err := s.d.checkReadable(s.t.Context(), k, &Hello{}); errs.CodeOf(err) != want {
		s.t.Fatalf("a build that reads %v got %v, want the code %q", types, err, want)
	}
}

func (s *scannedTopic) expectRead(want int) {
	s.t.Helper()
	if got := s.read.Swap(0); got != int64(want) {
		s.t.Fatalf("read %d events, want %d", got, want)
	}
}

func TestVersionScanReadsEachEventOnce(t *testing.T) {
	for _, size := range []int{1500, 15_000} {
		withScannedTopic(t, func(_ *testing.T, s *scannedTopic) {
			s.add("A", size)
			s.expect(errs.Unavailable, "A")
			<-time.After(3 * time.Minute)
			s.expectRead(size) // without a further attempt
			s.add("A", 200)
			<-time.After(2 * versionScanInterval)
			s.expectRead(200)
			s.add("A", 5)
			s.restart()
			s.add("A", 3)
			s.expect("", "A")
			s.expectRead(3)
		})
	}
}

func TestVersionScanConfirmsARefusal(t *testing.T) {
	for firstType, want := range map[string]errs.Code{"B": errs.Unsupported, "A": ""} {
		withScannedTopic(t, func(_ *testing.T, s *scannedTopic) {
			s.add("B", 1)
			s.add("A", 3000)
			s.expect(errs.Unavailable, "A", "B")
			<-time.After(time.Minute)
			s.d.Close()
			s.types[0] = firstType
			s.restart()
			s.expect(errs.Unavailable, "A")
			s.expect("", "A", "B") // it does not wait for the confirmation
			<-time.After(time.Minute)
			s.expect(want, "A")
			s.expectRead(3001)
		})
	}
}

func TestVersionScanSavesOnlyDeclaredTypes(t *testing.T) {
	for typ, want := range map[string]errs.Code{"direct-secret": "", "secret": errs.Unsupported} {
		withScannedTopic(t, func(t *testing.T, s *scannedTopic) {
			s.add("A", 1)
			s.expect("", "A")
			s.restart()
			s.add(typ, 1)
			s.expect(want, "A")
			s.restart()
			saved, err := os.ReadFile(filepath.Join(s.cache.Dir, s.d.versions.forKind("account").fileName()))
			if err != nil || strings.Contains(string(saved), "secret") {
				t.Errorf("saved %q, %v; want a file without the undeclared type", saved, err)
			}
			s.expect(want, "A")
		})
	}
}

func TestVersionScanOfARecreatedTopic(t *testing.T) {
	withScannedTopic(t, func(_ *testing.T, s *scannedTopic) {
		s.add("A", 1)
		s.expect("", "A")
		s.d.Close()
		s.types[0] = "B"
		s.created = s.created.Add(time.Hour)
		s.restart()
		s.expect(errs.Unsupported, "A")
	})
}

func TestVersionScanIsSavedAfterTheFirstDeletion(t *testing.T) {
	withScannedTopic(t, func(_ *testing.T, s *scannedTopic) {
		s.add("A", 1)
		s.expect("", "A")
		s.add(event.Tombstone, 1)
		s.add("A", 50)
		<-time.After(2 * versionScanInterval)
		s.restart()
		s.expect("", "A")
		s.expectRead(0)
	})
}

// trimmedTopic rejects every position, as the log does after an expiry or a restore.
type trimmedTopic struct{ slowLog }

func (*trimmedTopic) Versions(_ context.Context, _, after string, _ func([]byte, uint32, []byte)) (string, error) {
	if after == "" {
		return "end", nil
	}
	return "", ErrMoreEvents
}

func TestVersionScanStartsOverIfAPeersPositionIsInvalid(t *testing.T) {
	saved := SavedVersions{Position: "trimmed", CaughtUp: time.Now()}
	cfg := &Config{PeerVersions: func(context.Context, string) []SavedVersions { return []SavedVersions{saved} }}
	x := newVersionIndex(cfg, &trimmedTopic{})
	topic := x.forKind("account")
	topic.inherit(saved)
	for range 10 {
		x.advanceAll(t.Context(), false)
	}
	if got := topic.export().Position; got != "end" {
		t.Errorf("the scan is at %q, want the end", got)
	}
}
