// Package localcache stores the progress of a node's scans, so that a restart need not repeat them.
//
// A file holds a big-endian CRC-32C, followed by the JSON that it covers. A missing or corrupt file is a cache miss.
// A file may be arbitrarily old, because writes can fail, so a value must identify what it describes.
// Erasures do not reach the files, so a value must contain no keys or event data.
package localcache

import (
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"io"
	"log/slog"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

// DirName is the name of the cache within a data directory.
const DirName = "cache"

// maxFileBytes limits the memory that reading a corrupt file takes.
const maxFileBytes = 64 << 20

// Cache is a directory of values, which the first Store creates. A nil Cache stores nothing.
type Cache struct {
	FS     vfs.FS
	Dir    string
	Logger *slog.Logger
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// Load decodes a file into value, and reports whether that succeeded.
func (c *Cache) Load(name string, value any) bool {
	if c == nil {
		return false
	}
	f, err := c.FS.Open(filepath.Join(c.Dir, name))
	if err != nil {
		return false
	}
	defer f.Close()
	b, err := io.ReadAll(io.NewSectionReader(f, 0, maxFileBytes))
	if err != nil || len(b) < crc32.Size {
		return false
	}
	body := b[crc32.Size:]
	return binary.BigEndian.Uint32(b) == checksum(body) && json.Unmarshal(body, value) == nil
}

// Store replaces a file. It only logs a failure, whose cost is a longer scan.
func (c *Cache) Store(name string, value any) {
	if c == nil {
		return
	}
	if err := c.write(name, value); err != nil {
		c.Logger.Info("cannot save the progress of a scan; a restart will repeat it", "file", name, "error", err)
	}
}

func (c *Cache) write(name string, value any) error {
	body, err := json.Marshal(value)
	if err != nil {
		return err
	}
	if err := c.FS.MkdirAll(c.Dir); err != nil {
		return err
	}
	header := binary.BigEndian.AppendUint32(nil, checksum(body))
	return vfs.Replace(c.FS, filepath.Join(c.Dir, name), append(header, body...))
}

// Remove deletes a file, if it can.
func (c *Cache) Remove(name string) {
	if c != nil {
		_ = c.FS.Remove(filepath.Join(c.Dir, name)) // an old value is harmless
	}
}
