package meta

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io/fs"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
)

const (
	snapshotName   = "snapshot"
	snapshotMagic  = 0x54454d47 // "GMET"
	snapshotFormat = 1
	snapshotHeader = 16
)

// castagnoli is the CRC-32C table for snapshot checksums.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// saveSnapshot durably replaces the previous snapshot.
func saveSnapshot(fsys vfs.FS, dir string, s *state) error {
	body, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return vfs.Replace(fsys, filepath.Join(dir, snapshotName), encodeSnapshot(body))
}

// encodeSnapshot prefixes a JSON body with the snapshot header.
func encodeSnapshot(body []byte) []byte {
	b := binary.LittleEndian.AppendUint32(nil, snapshotMagic)
	b = binary.LittleEndian.AppendUint32(b, snapshotFormat)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(body)))
	b = binary.LittleEndian.AppendUint32(b, snapshotSum(b, body))
	return append(b, body...)
}

// loadSnapshot returns the latest snapshot, or an empty state if there is none.
func loadSnapshot(fsys vfs.FS, dir string) (*state, error) {
	name := filepath.Join(dir, snapshotName)
	b, err := readFile(fsys, name)
	if errors.Is(err, fs.ErrNotExist) {
		return newState(), nil
	}
	if err != nil {
		return nil, err
	}
	return decodeSnapshot(name, b)
}

// readFile returns the contents of a file.
func readFile(fsys vfs.FS, name string) ([]byte, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	b := make([]byte, size)
	if n, err := f.ReadAt(b, 0); n < len(b) {
		return nil, err
	}
	return b, nil
}

// snapshotSum returns the checksum of the preceding header fields and the body.
func snapshotSum(head, body []byte) uint32 {
	return crc32.Update(crc32.Checksum(head, castagnoli), castagnoli, body)
}

// decodeSnapshot verifies and decodes the contents b of the snapshot file with this name.
func decodeSnapshot(name string, b []byte) (*state, error) {
	body, err := snapshotBody(name, b)
	if err != nil {
		return nil, err
	}
	s := newState()
	if err := json.Unmarshal(body, s); err != nil {
		return nil, errCorruptSnapshot(name)
	}
	return s, nil
}

// errCorruptSnapshot returns the error for an invalid snapshot or intent file.
func errCorruptSnapshot(name string) error {
	return errs.New(errs.Corrupt, "%s is corrupt", name).With("file", name).With("offset", "0")
}

// snapshotBody validates a snapshot's header and checksum, and returns its body.
func snapshotBody(name string, b []byte) ([]byte, error) {
	if len(b) < snapshotHeader || binary.LittleEndian.Uint32(b) != snapshotMagic {
		return nil, errCorruptSnapshot(name)
	}
	body := b[snapshotHeader:]
	if uint32(len(body)) != binary.LittleEndian.Uint32(b[8:]) || snapshotSum(b[:12], body) != binary.LittleEndian.Uint32(b[12:]) {
		return nil, errCorruptSnapshot(name)
	}
	if v := binary.LittleEndian.Uint32(b[4:]); v != snapshotFormat {
		return nil, errs.New(errs.Unsupported, "%s has format %d, but this version supports %d; run the version that wrote it or a newer one", name, v, snapshotFormat)
	}
	return body, nil
}
