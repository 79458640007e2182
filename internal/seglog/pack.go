package seglog

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/klauspost/compress/zstd"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
)

const (
	// sampledFrames is the number of frames that show whether a segment is compressible, so that one that is not costs
	// little each time that it is considered.
	sampledFrames = 32
	// packExt is the extension of the temporary file of PackInPlace.
	packExt = ".pack"
)

// ErrIncompressible means that packing would shrink a segment by less than a tenth.
var ErrIncompressible = errors.New("the segment is incompressible")

func savesEnough(packed, original int64) bool { return 10*packed <= 9*original }

// Pack writes a packed copy of a sealed segment file in o.Dir to the path to, and syncs and verifies it. The other
// arguments are as for VerifySealed. The original is unchanged; see Log.Replace. On any error, such as
// ErrIncompressible, errs.NoSpace or errs.Corrupt, the copy is removed.
func Pack(o Options, first uint64, file, to string, throttle func(bytes int) error) error {
	f, err := openSegmentFileAs(&o, segmentName(first), file)
	if f != nil {
		defer func() { _ = f.file.release() }()
	}
	if err != nil {
		return err
	}
	if !f.sealed {
		return corrupt(f.file.path, sealOffset, "segment is not sealed")
	}
	if _, err := loadFooter(f.file, &f.head, f.seal); err != nil {
		return err
	}
	p := &packer{from: f.file, head: packedHeader{salt: f.head.salt, size: f.seal.size}, throttle: throttle}
	p.encoder, err = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(2*frameBytes), zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(false))
	if err != nil {
		return err
	}
	if err := p.checkSample(); err != nil {
		return err
	}
	if err := o.FS.Remove(to); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return packError(to, err)
	}
	out, err := o.FS.Create(to)
	if err != nil {
		return packError(to, err)
	}
	err = p.write(out, to)
	if err == nil {
		vfs.DropCache(out) // verify what the disk has stored, because the original is about to be deleted
		err = verifyCopy(o, first, file, to, throttle)
		vfs.DropCache(out) // old events must not displace recent ones
	}
	err = cmp.Or(err, packError(to, out.Close()))
	if err != nil {
		return cmp.Or(packError(to, o.FS.Remove(to)), err)
	}
	return nil
}

// PackInPlace packs a sealed segment file that is not part of a log yet. It leaves the file as it is if it is
// incompressible or there is no space for the copy. After a crash, the caller must remove the other files in o.Dir.
func PackInPlace(o Options, first uint64, file string, throttle func(bytes int) error) error {
	path := filepath.Join(o.Dir, file)
	err := Pack(o, first, file, path+packExt, throttle)
	if errors.Is(err, ErrIncompressible) || noSpace(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return packError(path, o.FS.Rename(path+packExt, path))
}

// verifyCopy verifies every byte of a packed copy. It reports corruption only for the original, which can be repaired.
func verifyCopy(o Options, first uint64, original, to string, throttle func(bytes int) error) error {
	in := o
	in.Dir = filepath.Dir(to)
	_, err := VerifySealed(in, first, filepath.Base(to), throttle)
	if err == nil || errs.CodeOf(err) != errs.Corrupt {
		return err
	}
	if _, err := VerifySealed(o, first, original, throttle); err != nil {
		return err
	}
	return errs.New(errs.Unavailable, "seglog: the compressed copy of an intact segment is invalid (%v); check the disk and the memory", err)
}

// packer compresses one file.
type packer struct {
	from     *file
	head     packedHeader
	encoder  *zstd.Encoder
	throttle func(bytes int) error // may be nil
	buf      [frameBytes]byte
}

// appendFrame appends a compressed frame to dst.
func (p *packer) appendFrame(dst []byte, number int64) ([]byte, error) {
	b, err := p.from.read(p.buf[:p.head.frameLength(number)], number*frameBytes)
	if err == nil && p.throttle != nil {
		err = p.throttle(len(b))
	}
	if err != nil {
		return nil, err
	}
	return p.encoder.EncodeAll(b, dst), nil
}

// checkSample returns ErrIncompressible if evenly spaced frames do not shrink enough.
func (p *packer) checkSample() (err error) {
	step := p.head.frames() / sampledFrames
	if step < 2 {
		return nil
	}
	var sample []byte
	for i := range int64(sampledFrames) {
		if sample, err = p.appendFrame(sample, i*step+step/2); err != nil {
			return err
		}
	}
	if !savesEnough(int64(len(sample)), sampledFrames*frameBytes) {
		return ErrIncompressible
	}
	return nil
}

// write writes and syncs the packed file. It is not visible yet, so the order of writes does not matter.
func (p *packer) write(out vfs.File, path string) (err error) {
	var pending, table []byte
	written := int64(sectorBytes)
	for number := range p.head.frames() {
		start := len(pending)
		if pending, err = p.appendFrame(pending, number); err != nil {
			return err
		}
		at, stored := written+int64(start), pending[start:]
		table = le.AppendUint64(table, uint64(at))
		table = le.AppendUint32(table, uint32(len(stored)))
		table = le.AppendUint32(table, p.head.frameSum(number, at, stored))
		if len(pending) < fillBytes {
			continue
		}
		if _, err := out.WriteAt(pending, written); err != nil {
			return packError(path, err)
		}
		// One large sync at the end would delay those of appends.
		if err := vfs.StartWriteback(out, written, int64(len(pending))); err != nil {
			return packError(path, err)
		}
		written += int64(len(pending))
		pending = pending[:0]
	}
	p.head.table = written + int64(len(pending))
	if !savesEnough(p.head.diskSize(), p.head.size) {
		return ErrIncompressible
	}
	if _, err := out.WriteAt(append(pending, table...), written); err != nil {
		return packError(path, err)
	}
	if _, err := out.WriteAt(p.head.encode(), 0); err != nil {
		return packError(path, err)
	}
	return packError(path, out.SyncData())
}

// packError returns the error for a failed operation on a packed copy, or nil if err is nil.
func packError(path string, err error) error {
	switch {
	case err == nil:
		return nil
	case noSpace(err):
		return errs.New(errs.NoSpace, "seglog: no space for the compressed segment %s: %w; free space on the volume", path, err)
	}
	return errs.New(errs.Unavailable, "seglog: write the compressed segment %s: %w", path, err)
}
