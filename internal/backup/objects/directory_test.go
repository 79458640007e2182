package objects_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/objects/objectstest"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
)

const root = "/mnt/backup"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestDirectoryConformance(t *testing.T) {
	t.Run("OS", func(t *testing.T) {
		objectstest.Run(t, func(t *testing.T) objects.Store {
			return objects.NewDirectory(vfs.OS(), filepath.Join(t.TempDir(), "new", "backup"))
		})
	})
	t.Run("Simulated", func(t *testing.T) {
		objectstest.Run(t, func(*testing.T) objects.Store { return objects.NewDirectory(crashfs.New(1), root) })
	})
}

// step sets an object's content, or deletes the object if the content is empty.
type step struct {
	key, content string
	create       bool
}

var steps = []step{
	{key: "a/b/1", content: strings.Repeat("1", 3000), create: true},
	{key: "a/c/2", content: strings.Repeat("2", 3000)},
	{key: "a/c/2", content: strings.Repeat("3", 2000)},
	{key: "a/b/1"},
	{key: "a/b/1", content: strings.Repeat("4", 1000), create: true},
}

func (s step) run(t *testing.T, store objects.Store) error {
	switch {
	case s.content == "":
		return store.Delete(t.Context(), s.key)
	case s.create:
		return store.Create(t.Context(), s.key, []byte(s.content))
	}
	return store.Put(t.Context(), s.key, []byte(s.content))
}

// checkDisk checks that the disk holds the result of the first done steps, or of the first maybeDone steps.
func checkDisk(t *testing.T, disk vfs.FS, done, maybeDone int) {
	t.Helper()
	after := func(n int, key string) (content string) {
		for _, s := range steps[:n] {
			if s.key == key {
				content = s.content
			}
		}
		return content
	}
	for _, s := range steps {
		got, err := objects.NewDirectory(disk, root).Get(t.Context(), s.key)
		if err == nil && len(got) == 0 || err != nil && errs.CodeOf(err) != errs.NotFound ||
			string(got) != after(done, s.key) && string(got) != after(maybeDone, s.key) {
			t.Fatalf("after %d steps, %s has %d bytes %.10q (%v)", done, s.key, len(got), got, err)
		}
	}
}

// TestDirectoryFailsAtEveryStep fails each file operation in turn. Then the power fails, or the process crashes and a
// new one repeats the step.
func TestDirectoryFailsAtEveryStep(t *testing.T) {
	for cause, code := range map[error]errs.Code{syscall.EIO: errs.Unavailable, syscall.ENOSPC: errs.NoSpace} {
		if cause == syscall.ENOSPC && !vfs.IsNoSpace(cause) {
			continue // Windows has other codes
		}
		for _, times := range []int{0, 1} { // all later operations fail too, or none
			for n := 0; ; n++ {
				disk := crashfs.New(uint64(n))
				faulty := faultfs.New(disk)
				faulty.Fail(faultfs.Rule{After: n, Times: times, Err: cause, Short: 700})
				store, done := objects.NewDirectory(faulty, root), 0
				for ; done < len(steps); done++ {
					if err := steps[done].run(t, store); err != nil {
						if errs.CodeOf(err) != code {
							t.Fatalf("operation %d: got %v, want %s", n, err, code)
						}
						break
					}
				}
				maybeDone := min(done+1, len(steps))
				checkDisk(t, disk, done, maybeDone)
				checkDisk(t, disk.Clone().CrashKeepSynced(), done, maybeDone)
				powerCut := disk.Clone()
				for range 8 {
					checkDisk(t, powerCut.Crash(), done, maybeDone)
				}
				if faulty.Count() <= n {
					break
				}
				if done < len(steps) {
					// Success and a conflict both promise that the object is durable.
					restarted := disk.CrashKeepAll()
					if err := steps[done].run(t, objects.NewDirectory(restarted, root)); errs.CodeOf(err) != errs.Conflict {
						must(t, err)
					}
					checkDisk(t, restarted.CrashKeepSynced(), maybeDone, maybeDone)
				}
			}
		}
	}
}

func TestDirectoryLeavesSpaceFree(t *testing.T) {
	disk := crashfs.New(1)
	disk.SetCapacity(10_000)
	store := objects.NewDirectory(disk, root)
	if err := store.Put(t.Context(), "a", make([]byte, 20_000)); errs.CodeOf(err) != errs.NoSpace {
		t.Errorf("Put on a full disk = %v", err)
	}
	if left, err := store.List(t.Context(), "", ""); len(left) > 0 || err != nil {
		t.Errorf("the failed Put left %v behind (%v)", left, err)
	}
	store.Reserve = 5000
	must(t, store.Put(t.Context(), "a", make([]byte, 3000)))
	if err := store.Put(t.Context(), "b", make([]byte, 3000)); errs.CodeOf(err) != errs.NoSpace {
		t.Errorf("Put into the reserve = %v", err)
	}
}

func TestDirectoryWithoutHardLinks(t *testing.T) {
	faulty := faultfs.New(crashfs.New(1))
	faulty.Fail(faultfs.Rule{Op: faultfs.Link, Err: errors.ErrUnsupported})
	store := objects.NewDirectory(faulty, root)
	must(t, objects.PutMarker(t.Context(), store, "token"))
	if err := objects.Probe(t.Context(), store, "token", "1", false); errs.CodeOf(err) != errs.Unsupported {
		t.Errorf("Probe = %v, want unsupported", err)
	}
	must(t, objects.Probe(t.Context(), store, "token", "1", true))
}

func TestUnsharedDirectory(t *testing.T) {
	must(t, objects.PutMarker(t.Context(), objects.NewDirectory(crashfs.New(1), root), "token"))
	err := objects.Probe(t.Context(), objects.NewDirectory(crashfs.New(2), root), "token", "2", false)
	if errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), "must share") {
		t.Errorf("Probe = %v", err)
	}
}

func TestDirectoryIgnoresForeignFiles(t *testing.T) {
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "lost+found"), 0o700))
	must(t, os.WriteFile(filepath.Join(dir, ".nfs0001"), nil, 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "a"), nil, 0o600))
	listed, err := objects.NewDirectory(vfs.OS(), dir).List(t.Context(), "", "")
	if err != nil || len(listed) != 1 || listed[0].Key != "a" || listed[0].Modified.IsZero() {
		t.Errorf("List = %v, %v", listed, err)
	}
}

func TestWalkVisitsForeignNames(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"README.md", "a/b", "Photos/1.jpg", "lost+found/1", "erasures"} {
		path := filepath.Join(dir, name)
		must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, nil, 0o600)))
	}
	var names []string
	d := objects.NewDirectory(vfs.OS(), dir)
	err := d.Walk(t.Context(), func(name string) bool {
		names = append(names, name)
		return true
	})
	if slices.Sort(names); err != nil || !slices.Equal(names, []string{"Photos", "README.md", "a/b", "erasures"}) {
		t.Errorf("visited %v (%v)", names, err)
	}
	if listed, err := d.List(t.Context(), "erasures/", ""); err != nil || len(listed) > 0 {
		t.Errorf("a listing below a file returned %v (%v)", listed, err)
	}
	for _, key := range []string{"a", "erasures/1"} {
		if _, err := d.Get(t.Context(), key); errs.CodeOf(err) != errs.NotFound {
			t.Errorf("reading %s: %v", key, err)
		}
	}
}
