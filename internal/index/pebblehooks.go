package index

import (
	"fmt"

	"github.com/cockroachdb/pebble/v2"
)

// noCompactions prevents all Pebble compactions, which are useless because the tables never overlap. It also avoids the
// default scheduler's goroutine, which polls ten times per second.
type noCompactions struct{}

// Register implements pebble.CompactionScheduler.
func (noCompactions) Register(int, pebble.DBForCompaction) {}
func (noCompactions) Unregister()                          {}
func (noCompactions) UpdateGetAllowedWithoutPermission()   {}

// TrySchedule denies every compaction.
func (noCompactions) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	return false, nil
}

// pebbleLog discards Pebble's log output. Relevant problems are also returned as errors.
type pebbleLog struct{ store *store }

func (pebbleLog) Infof(string, ...interface{})  {}
func (pebbleLog) Errorf(string, ...interface{}) {}

// Fatalf is called when Pebble no longer knows the state of its manifest and would exit the process. The index is
// derived data, so it keeps serving reads, rejects further ingestion, and is rebuilt at the next start.
func (l pebbleLog) Fatalf(format string, args ...interface{}) {
	l.store.markCorrupt(fmt.Errorf(format, args...))
}

// guardManifestWrite runs an operation that writes the manifest. Pebble panics if it cannot sync a directory.
// guardManifestWrite converts that to an error and marks the index as corrupt, so nothing more is ingested.
func (st *store) guardManifestWrite(f func() error) (err error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case error:
			err = r
			st.markCorrupt(err)
		default:
			panic(r)
		}
	}()
	return f()
}
