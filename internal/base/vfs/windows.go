//go:build windows

package vfs

import (
	"errors"
	"os"
	"path/filepath"
	"unsafe"

	"golang.org/x/sys/windows"
)

// shareAll lets others read, write, rename and remove a file that is open.
const shareAll = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE

// openShared opens a file so that it can be renamed and removed while open, as on Unix. The log relies on this to
// rename its next segment.
func openShared(name string, flag int) (*os.File, error) {
	path, err := windows.UTF16PtrFromString(name)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: name, Err: err}
	}
	disposition := uint32(windows.OPEN_EXISTING)
	if flag&os.O_CREATE != 0 {
		disposition = windows.CREATE_NEW
	}
	handle, err := windows.CreateFile(path, windows.GENERIC_READ|windows.GENERIC_WRITE, shareAll, nil, disposition, windows.FILE_ATTRIBUTE_NORMAL, 0)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: name, Err: err}
	}
	return os.NewFile(uintptr(handle), name), nil
}

// rename replaces a file even while it is open, as on Unix. It returns only when the new name is durable, because
// Windows cannot sync a directory. On volumes without POSIX rename semantics, only closed files can be replaced.
func rename(from, to string) error {
	err := renameOver(from, to)
	if errors.Is(err, windows.ERROR_INVALID_PARAMETER) || errors.Is(err, windows.ERROR_INVALID_FUNCTION) || errors.Is(err, windows.ERROR_NOT_SUPPORTED) {
		err = move(from, to)
	}
	if err != nil {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: err}
	}
	return nil
}

// renameInfo is FILE_RENAME_INFO with room for the longest possible name.
type renameInfo struct {
	flags  uint32
	root   windows.Handle
	length uint32 // length of name in bytes
	name   [windows.MAX_LONG_PATH]uint16
}

func renameOver(from, to string) error {
	old, err := windows.UTF16PtrFromString(from)
	if err != nil {
		return err
	}
	to, err = filepath.Abs(to)
	if err != nil {
		return err
	}
	name, err := windows.UTF16FromString(to)
	if err != nil {
		return err
	}
	info := &renameInfo{flags: windows.FILE_RENAME_REPLACE_IF_EXISTS | windows.FILE_RENAME_POSIX_SEMANTICS, length: uint32(len(name)-1) * 2}
	if copy(info.name[:], name) < len(name) {
		return windows.ERROR_FILENAME_EXCED_RANGE
	}
	// BACKUP_SEMANTICS allows directories
	const how = windows.FILE_FLAG_BACKUP_SEMANTICS | windows.FILE_FLAG_WRITE_THROUGH
	file, err := windows.CreateFile(old, windows.DELETE|windows.SYNCHRONIZE, shareAll, nil, windows.OPEN_EXISTING, how, 0)
	if err != nil {
		return err
	}
	err = windows.SetFileInformationByHandle(file, windows.FileRenameInfoEx, (*byte)(unsafe.Pointer(info)), uint32(unsafe.Sizeof(*info)))
	return errors.Join(err, windows.CloseHandle(file))
}

func move(from, to string) error {
	old, err := windows.UTF16PtrFromString(from)
	if err != nil {
		return err
	}
	name, err := windows.UTF16PtrFromString(to)
	if err != nil {
		return err
	}
	return windows.MoveFileEx(old, name, windows.MOVEFILE_REPLACE_EXISTING|windows.MOVEFILE_WRITE_THROUGH)
}

// syncData calls FlushFileBuffers, which flushes the drive's cache.
func syncData(f *os.File) error { return f.Sync() }

func push(f *os.File, _, _ int64) error { return syncData(f) }

// syncDir only checks that dir exists, because Windows cannot flush directories. A name is durable once its file has
// been synced or renamed.
func syncDir(dir string) error {
	_, err := os.Stat(dir)
	return err
}

func space(dir string) (available, total uint64, err error) {
	name, err := windows.UTF16PtrFromString(dir)
	if err != nil {
		return 0, 0, &os.PathError{Op: "free", Path: dir, Err: err}
	}
	if err := windows.GetDiskFreeSpaceEx(name, &available, &total, nil); err != nil {
		return 0, 0, &os.PathError{Op: "free", Path: dir, Err: err}
	}
	return available, total, nil
}

// lock locks one byte of f. The lock is released when the process exits.
func lock(f *os.File) error {
	const flags = windows.LOCKFILE_EXCLUSIVE_LOCK | windows.LOCKFILE_FAIL_IMMEDIATELY
	return windows.LockFileEx(windows.Handle(f.Fd()), flags, 0, 1, 0, new(windows.Overlapped))
}

func unlock(f *os.File) error {
	return windows.UnlockFileEx(windows.Handle(f.Fd()), 0, 1, 0, new(windows.Overlapped))
}

func uncache(*os.File) {}
