package datadir

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/cluster"
)

func TestIdentityRoundTrip(t *testing.T) {
	for n := range 20 {
		i := newIdentity("", RandomIncarnation)
		i.AccessEnforced = n%2 == 1
		i.ClusterID, i.Founders = "c1", []cluster.Founder{{Replica: i.Incarnation, Node: "n1", Peer: "127.0.0.1:7090"}, {Replica: 7, Node: "n2"}, {Replica: 8}}
		i.Groups = []uint32{0, 1}
		got, err := decodeIdentity("node.yaml", i.encode())
		if err != nil || !reflect.DeepEqual(got, i) {
			t.Fatalf("%+v %v, want %+v", got, err, i)
		}
	}
}

// Any modified byte is detected as corruption, unless it changes the format version to a newer one, which is rejected
// too.
func TestCorruptIdentityIsDetected(t *testing.T) {
	whole := newIdentity("", RandomIncarnation).encode()
	for at := range whole {
		for _, flip := range []byte{1, 0x20} {
			b := append([]byte(nil), whole...)
			b[at] ^= flip
			_, err := decodeIdentity("node.yaml", b)
			if code := errs.CodeOf(err); code != errs.Corrupt && code != errs.Unsupported {
				t.Fatalf("byte %d flipped by %x: %v\n%s", at, flip, err, b)
			}
		}
	}
	for n := range whole[:len(whole)-1] { // the final newline is optional
		if _, err := decodeIdentity("node.yaml", whole[:n]); errs.CodeOf(err) != errs.Corrupt {
			t.Fatalf("cut at %d: %v", n, err)
		}
	}
}

func TestDataDirWithNewerFormat(t *testing.T) {
	dir := t.TempDir()
	text := "format: 2\nwhatever: [1, 2]\n"
	if err := os.WriteFile(filepath.Join(dir, identityName), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := Open(vfs.OS(), dir, "")
	if errs.CodeOf(err) != errs.Unsupported || !strings.Contains(err.Error(), "newer version") {
		t.Fatal(err)
	}
}

func TestForeignDirectories(t *testing.T) {
	for name, c := range map[string]struct {
		file string
		code errs.Code
	}{
		"something else": {"holiday.jpg", errs.Invalid},
		"no identity":    {"shards", errs.Corrupt},
		"a fresh volume": {"lost+found", ""},
		"half made":      {identityTemp, ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, c.file), nil, 0o600); err != nil {
				t.Fatal(err)
			}
			f, err := Open(vfs.OS(), dir, "")
			if errs.CodeOf(err) != c.code {
				t.Fatal(err)
			}
			if err == nil {
				if err := f.Close(); err != nil {
					t.Fatal(err)
				}
				return
			}
			if names, _ := vfs.OS().List(dir); len(names) != 1 {
				t.Errorf("the directory was modified: %v", names)
			}
		})
	}
}

func TestDataDirIsAFile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(vfs.OS(), name, ""); errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != "data" {
		t.Fatal(err)
	}
}

// After a power failure at any point during initialization, the next start either initializes the directory or finds it
// complete. A completed identity never changes.
func TestPowerFailureDuringDataDirCreation(t *testing.T) {
	for n := 1; ; n++ {
		for seed := range uint64(8) {
			disk := crashfs.New(seed)
			faults := faultfs.New(disk)
			faults.FailNth(n)
			f, err := Open(faults, "data", "")
			if err == nil && seed == 0 && faults.Count() < n {
				return // every operation has been tested
			}
			var made *Identity
			if err == nil {
				made = &f.identity
			}
			again, err := Open(disk.Crash(), "data", "")
			if err != nil {
				t.Fatalf("operation %d, seed %d: %v", n, seed, err)
			}
			if made != nil && !reflect.DeepEqual(again.identity, *made) {
				t.Fatalf("operation %d, seed %d: %s became %s", n, seed, made.NodeID, again.identity.NodeID)
			}
		}
	}
}

// The identity that a node starts with survives a power failure, even if the previous process was killed, or a write
// failed, while updating it.
func TestIdentityIsDurable(t *testing.T) {
	for n := 0; ; n++ {
		for seed := range uint64(16) {
			disk := crashfs.New(seed)
			faults := faultfs.New(disk)
			f, err := Open(faults, "data", "")
			if err != nil {
				t.Fatal(err)
			}
			faults.Fail(faultfs.Rule{After: n, Times: 1})
			begun := faults.Count()
			if f.SetCluster("c", nil, false) == nil && faults.Count() <= begun+n {
				return // every operation has been tested
			}
			disk = disk.CrashKeepAll()
			disk.EvictCleanPages()
			shown, err := Open(disk, "data", "")
			if err != nil {
				t.Fatal(err)
			}
			again, err := Open(disk.CrashKeepSynced(), "data", "")
			if err != nil || !reflect.DeepEqual(again.Identity(), shown.Identity()) {
				t.Fatalf("operation %d, seed %d: %+v became %+v: %v", n, seed, shown.Identity(), again, err)
			}
		}
	}
}

func TestDataDirInUse(t *testing.T) {
	dir := t.TempDir()
	expectInUse := func(path, want string) {
		t.Helper()
		if _, err := Open(vfs.OS(), path, ""); errs.CodeOf(err) != errs.Unavailable || !strings.Contains(err.Error(), want) {
			t.Fatalf("got %v, want %q", err, want)
		}
	}
	d, err := Open(vfs.OS(), dir, "")
	if err != nil {
		t.Fatal(err)
	}
	expectInUse(dir, "already open in this process")
	if link := filepath.Join(t.TempDir(), "link"); os.Symlink(dir, link) == nil {
		expectInUse(link, "already open in this process")
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	lock, err := vfs.OS().Lock(filepath.Join(dir, lockName)) // as another process does
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	expectInUse(dir, "in use by another process")
}
