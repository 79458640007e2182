package objects

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
)

// Directory is a Store that keeps each object in a file. An object is written and synced under TempPrefix, and then
// renamed or, for Create, hard-linked into place. Several processes and machines may share the directory.
type Directory struct {
	// Reserve is the number of bytes that writes leave free on the volume. Set it before the first write.
	Reserve uint64

	fs      vfs.FS
	root    string
	link    func(from, to string) error
	open    func(name string) (readableFile, error)
	durable sync.Map // directories whose names are known to be durable
}

// readableFile is the part of a file that Get uses.
type readableFile interface {
	io.ReaderAt
	io.Closer
}

// NewDirectory returns the store in the directory root, which the first write creates if necessary.
func NewDirectory(fsys vfs.FS, root string) *Directory {
	d := &Directory{fs: fsys, root: filepath.Clean(root), link: fsys.Link}
	d.open = func(name string) (readableFile, error) { return fsys.Open(name) }
	if fsys == vfs.OS() {
		// The Link of vfs.OS falls back to a copy, which is not atomic, and its Open fails on a read-only mount.
		d.link = os.Link
		d.open = func(name string) (readableFile, error) { return os.Open(name) }
	}
	return d
}

func (d *Directory) path(key string) string { return filepath.Join(d.root, filepath.FromSlash(key)) }

// Put implements Store.
func (d *Directory) Put(ctx context.Context, key string, data []byte) error {
	return d.write(ctx, key, data, d.fs.Rename)
}

// Create implements Store. It requires hard links.
func (d *Directory) Create(ctx context.Context, key string, data []byte) error {
	exists := false
	err := d.write(ctx, key, data, func(temp, path string) error {
		err := d.link(temp, path)
		switch {
		case errors.Is(err, fs.ErrExist):
			// The caller may rely on the existing object, so its name is synced too.
			exists = true
			return nil
		case errors.Is(err, errors.ErrUnsupported), errors.Is(err, syscall.EPERM):
			return errs.New(errs.Unsupported, "the file system of %s does not support hard links: %w", d.root, err)
		}
		return err
	})
	if err == nil && exists {
		return errs.New(errs.Conflict, "%s already exists", d.path(key))
	}
	return err
}

// write stores data in a temporary file and calls publish to give it its name.
func (d *Directory) write(ctx context.Context, key string, data []byte, publish func(temp, path string) error) error {
	if err := errors.Join(CheckPut(key, data), ctx.Err()); err != nil {
		return err
	}
	path, temp := d.path(key), d.path(unfinishedPrefix+strings.ToLower(rand.Text()))
	for _, dir := range []string{filepath.Dir(temp), filepath.Dir(path)} {
		if err := d.makeDir(dir); err != nil {
			return fileError("write", path, err)
		}
	}
	if err := d.checkReserve(len(data)); err != nil {
		return fileError("write", path, err)
	}
	defer func() { _ = d.fs.Remove(temp) }() // a leftover is deleted with the other old objects in TempPrefix
	if err := d.writeFile(temp, data); err != nil {
		return fileError("write", path, err)
	}
	if err := publish(temp, path); err != nil {
		return fileError("write", path, err)
	}
	return fileError("write", path, d.fs.SyncDir(filepath.Dir(path)))
}

func (d *Directory) checkReserve(size int) error {
	if d.Reserve == 0 {
		return nil
	}
	free, err := d.fs.Free(d.root)
	if err == nil && free < d.Reserve+uint64(size) {
		return errs.New(errs.NoSpace, "the volume of %s has %d bytes free, and %d must stay free", d.root, free, d.Reserve)
	}
	return err
}

func (d *Directory) writeFile(path string, data []byte) error {
	f, err := d.fs.Create(path)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(data, 0); err == nil {
		err = f.SyncData()
	}
	vfs.DropCache(f) // a backup must not displace the log from the page cache
	return errors.Join(err, f.Close())
}

// makeDir creates a directory and makes its name durable, even if a process that has since crashed created it.
func (d *Directory) makeDir(dir string) error {
	_, err := d.fs.Stat(dir)
	missing := errors.Is(err, fs.ErrNotExist)
	if err != nil && !missing {
		return err
	}
	parent := filepath.Dir(dir)
	if _, known := d.durable.Load(dir); known && !missing || parent == dir {
		return nil
	}
	if err := d.makeDir(parent); err != nil {
		return err
	}
	if missing {
		if err := d.fs.MkdirAll(dir); err != nil {
			return err
		}
	}
	// The directories that contain the root may be unreadable, or on a read-only file system.
	err = d.fs.SyncDir(parent)
	if err != nil && !errors.Is(err, fs.ErrPermission) && !errors.Is(err, syscall.EROFS) && !errors.Is(err, syscall.EINVAL) {
		return err
	}
	d.durable.Store(dir, true)
	return nil
}

// Get implements Store.
func (d *Directory) Get(ctx context.Context, key string) ([]byte, error) {
	if err := errors.Join(CheckKey(key), ctx.Err()); err != nil {
		return nil, err
	}
	path := d.path(key)
	f, err := d.open(path)
	if isAbsent(err) {
		return nil, errs.New(errs.NotFound, "%s does not exist", path)
	}
	if err != nil {
		return nil, fileError("read", path, err)
	}
	defer f.Close()
	size, err := sizeOf(f)
	if err != nil {
		return nil, fileError("read", path, err)
	}
	if size > MaxBytes {
		return nil, errs.New(errs.Corrupt, "%s is too large to be an object (%d bytes)", path, size)
	}
	data := make([]byte, size)
	if n, err := f.ReadAt(data, 0); errors.Is(err, syscall.EISDIR) {
		return nil, errs.New(errs.NotFound, "%s is a directory", path)
	} else if n < len(data) {
		return nil, fileError("read", path, err)
	}
	return data, nil
}

// isAbsent reports whether an error means that a path does not exist, perhaps because a foreign file has the name of
// one of its directories.
func isAbsent(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

// sizeOf returns the size of an open file, whose name may since have been replaced.
func sizeOf(f readableFile) (int64, error) {
	if f, ok := f.(vfs.File); ok {
		return f.Size()
	}
	info, err := f.(*os.File).Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// List implements Store. It ignores names that are not valid keys, such as lost+found.
func (d *Directory) List(ctx context.Context, prefix, after string) ([]Info, error) {
	if err := CheckPrefix(prefix); err != nil {
		return nil, err
	}
	found, err := d.list(ctx, nil, prefix, after)
	Sort(found)
	return found, err
}

// list appends the objects in the directory of prefix and in its subdirectories to found.
func (d *Directory) list(ctx context.Context, found []Info, prefix, after string) ([]Info, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	names, err := d.fs.List(d.path(prefix))
	if err != nil && !isAbsent(err) {
		return nil, fileError("list", d.path(prefix), err)
	}
	for _, name := range names {
		key := prefix + name
		if CheckKey(name) != nil || key+"/" < after && !strings.HasPrefix(after, key) {
			continue
		}
		info, err := d.fs.Stat(d.path(key))
		switch {
		case errors.Is(err, fs.ErrNotExist): // deleted concurrently
		case err != nil:
			return nil, fileError("list", d.path(key), err)
		case info.IsDir():
			below, err := d.list(ctx, found, key+"/", after)
			if err == nil {
				found = below
			} else if errs.CodeOf(err) != errs.Forbidden { // otherwise the directory is another user's
				return nil, err
			}
		case key > after:
			found = append(found, Info{Key: key, Size: info.Size(), Modified: info.ModTime()})
		}
	}
	return found, nil
}

// Walk implements Walker. It visits a directory as a whole if that cannot be read or its name is not a valid key, and
// it omits lost+found.
func (d *Directory) Walk(ctx context.Context, visit func(name string) bool) error {
	names, err := d.fs.List(d.root)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fileError("list", d.root, err)
	}
	for len(names) > 0 && ctx.Err() == nil {
		name := names[len(names)-1]
		names = names[:len(names)-1]
		if info, err := d.fs.Stat(d.path(name)); err == nil && info.IsDir() && CheckKey(name) == nil {
			if children, err := d.fs.List(d.path(name)); err == nil {
				for _, child := range children {
					names = append(names, name+"/"+child)
				}
				continue
			}
		}
		if name != "lost+found" && !visit(name) {
			break
		}
	}
	return ctx.Err()
}

// Delete implements Store.
func (d *Directory) Delete(ctx context.Context, key string) error {
	if err := errors.Join(CheckKey(key), ctx.Err()); err != nil {
		return err
	}
	path := d.path(key)
	err := d.fs.Remove(path)
	if err == nil || errors.Is(err, fs.ErrNotExist) { // an earlier attempt may have failed to sync
		err = d.fs.SyncDir(filepath.Dir(path))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return fileError("delete", path, err)
}

// fileError adds an error code to the error of a file operation. It returns nil for nil.
func fileError(operation, path string, err error) error {
	code := errs.Unavailable
	switch {
	case err == nil:
		return nil
	case errs.CodeOf(err) != errs.Internal:
		return err
	case vfs.IsNoSpace(err):
		code = errs.NoSpace
	case errors.Is(err, fs.ErrPermission):
		code = errs.Forbidden
	}
	return errs.New(code, "failed to %s %s: %w", operation, path, err)
}
