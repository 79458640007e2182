//go:build unix

package servers

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// initialize makes the data directory dir/data for the server in the given file. create runs a command that takes
// seconds, so its result is cached as a template, which later calls with the same command copy, in any process.
func initialize(dir, server string, command []string, create func() error) error {
	data := filepath.Join(dir, "data")
	template, unlock, err := lockTemplate(server, command)
	if err != nil { // no usable cache directory
		return create()
	}
	if exists(template) {
		unlock()
		return run(nil, dir, "cp", "-a", template, data)
	}
	defer unlock()
	if err := create(); err != nil {
		return err
	}
	partial := template + ".partial"
	if err := os.RemoveAll(partial); err != nil {
		return err
	}
	if err := run(nil, dir, "cp", "-a", data, partial); err != nil {
		return err
	}
	return os.Rename(partial, template)
}

// lockTemplate returns the path of a template, which may not exist yet, after waiting for any process that creates it.
// The path depends on everything that affects the contents, so an upgraded server gets a new template.
func lockTemplate(server string, command []string) (path string, unlock func(), err error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", nil, err
	}
	info, err := os.Stat(server)
	if err != nil {
		return "", nil, err
	}
	key := sha256.Sum256(fmt.Appendln(nil, command, info.Size(), info.ModTime().Unix(), os.Getuid(), os.Getenv("TZ")))
	path = filepath.Join(cache, "gesta-test-servers", fmt.Sprintf("%s-%x", info.Name(), key[:8]))
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return "", nil, err
	}
	lock, err := os.Create(path + ".lock")
	if err != nil {
		return "", nil, err
	}
	unlock = func() { _ = lock.Close() } // nothing was written
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		unlock()
		return "", nil, err
	}
	return path, unlock, nil
}
