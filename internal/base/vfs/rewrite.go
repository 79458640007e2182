package vfs

import (
	"errors"
	"io"
)

// rewriteBytes is the size of Rewrite's buffer.
const rewriteBytes = 1 << 20

// Rewrite reads a range of a file and writes it back, so that the next SyncData makes it durable. An fsync alone is not
// enough after an earlier one has failed, even in another process: the kernel then treats the cached pages as clean
// although the disk does not have them.
func Rewrite(f File, from, to int64) error {
	b := make([]byte, min(rewriteBytes, max(to-from, 0)))
	for from < to {
		part := b[:min(int64(len(b)), to-from)]
		if n, err := f.ReadAt(part, from); n < len(part) {
			return errors.Join(err, io.ErrUnexpectedEOF)
		}
		if _, err := f.WriteAt(part, from); err != nil {
			return err
		}
		from += int64(len(part))
	}
	return nil
}
