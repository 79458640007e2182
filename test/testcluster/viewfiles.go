package testcluster

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing/synctest"
)

// SQLite bypasses the disk's undo log. The views sync their files only in checkpoints, so the durable state is the
// database, its checksums, and those frames of its write-ahead log that a checkpoint has begun to copy.

// The layout of SQLite's write-ahead log (-wal) and its index (-shm).
const (
	walHeaderBytes        = 32
	walFrameHeaderBytes   = 24
	walPageSizeOffset     = 8
	shmCheckpointedOffset = 128 // nBackfillAttempted
)

// captureViews reads the durable state of the views' files. revert returns them to it, once the node has closed them.
func (n *Node) captureViews() (revert func() error) {
	if !n.LosesDerivedWrites {
		return func() error { return nil }
	}
	synctest.Wait() // until nothing writes to the files
	databases, err := filepath.Glob(filepath.Join(n.Config.Data, "views", "*.db"))
	durable := map[string][]byte{}
	for _, path := range databases {
		database, databaseErr := os.ReadFile(path)
		wal, walErr := os.ReadFile(path + "-wal")
		shm, shmErr := os.ReadFile(path + "-shm")
		sumsPath := strings.TrimSuffix(path, ".db") + ".crc"
		sums, sumsErr := os.ReadFile(sumsPath)
		err = errors.Join(err, databaseErr, walErr, shmErr, sumsErr)
		durable[sumsPath] = sums
		durable[path] = database
		durable[path+"-wal"] = syncedFrames(wal, shm)
		durable[path+"-shm"] = nil
	}
	return func() error {
		for path, content := range durable {
			err = errors.Join(err, os.WriteFile(path, content, 0o600))
		}
		return err
	}
}

// syncedFrames returns the part of a write-ahead log that has been synced.
func syncedFrames(wal, shm []byte) []byte {
	if len(wal) < walHeaderBytes || len(shm) <= shmCheckpointedOffset {
		return nil
	}
	frames := int(binary.NativeEndian.Uint32(shm[shmCheckpointedOffset:]))
	frameBytes := walFrameHeaderBytes + int(binary.BigEndian.Uint32(wal[walPageSizeOffset:]))
	return wal[:min(len(wal), walHeaderBytes+frames*frameBytes)]
}
