//go:build linux || darwin

package vfs

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

func openShared(name string, flag int) (*os.File, error) { return os.OpenFile(name, flag, filePerm) }

func rename(from, to string) error { return os.Rename(from, to) }

// fdCall runs a system call on f's descriptor and retries it on EINTR.
func fdCall(f *os.File, name string, call func(fd int) error) error {
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = conn.Control(func(fd uintptr) {
		for {
			if failed = call(int(fd)); failed != unix.EINTR {
				return
			}
		}
	})
	if err != nil { // Control fails only if f is closed, and then returns an internal error value
		failed = os.ErrClosed
	}
	if failed != nil {
		return &os.PathError{Op: name, Path: f.Name(), Err: failed}
	}
	return nil
}

func syncDir(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(syncData(f), f.Close())
}

// space returns the bytes that are available to an unprivileged user, which excludes the blocks reserved for root, and
// the size of the volume.
func space(dir string) (available, total uint64, err error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return 0, 0, &os.PathError{Op: "statfs", Path: dir, Err: err}
	}
	return st.Bavail * uint64(st.Bsize), st.Blocks * uint64(st.Bsize), nil
}

// lock uses flock, which belongs to the open file. It is released however the process exits, and it also excludes other
// opens in the same process.
func lock(f *os.File) error {
	return fdCall(f, "flock", func(fd int) error { return unix.Flock(fd, unix.LOCK_EX|unix.LOCK_NB) })
}

func unlock(f *os.File) error {
	return fdCall(f, "flock", func(fd int) error { return unix.Flock(fd, unix.LOCK_UN) })
}
