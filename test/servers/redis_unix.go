//go:build unix

package servers

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
)

// Redis is a running Redis server. It persists nothing unless a client runs SAVE.
type Redis struct {
	// Addr is the server's host and port.
	Addr string

	dir, program string
	args         []string
	credential   *syscall.Credential
	process      *process
}

// StartRedis starts redis-server, or the program that the variable REDIS_SERVER names, such as valkey-server. files
// are created in the server's directory. If args include --tls-cert-file, the server accepts only TLS.
func StartRedis(files map[string][]byte, args ...string) (*Redis, error) {
	if err := checkTier(); err != nil {
		return nil, err
	}
	program, err := exec.LookPath(cmp.Or(os.Getenv("REDIS_SERVER"), "redis-server"))
	if err != nil {
		return nil, missing("Redis")
	}
	port, err := freePort()
	if err != nil {
		return nil, err
	}
	r := &Redis{Addr: "127.0.0.1:" + port, program: program}
	if r.credential, err = unprivilegedUser(); err != nil {
		return nil, err
	}
	if r.dir, err = makeDir(r.credential, "redis"); err != nil {
		return nil, err
	}
	r.args = append([]string{"--bind", "127.0.0.1", "--port", port, "--dir", r.dir, "--save", ""}, args...)
	if slices.Contains(args, "--tls-cert-file") {
		r.args = append(r.args, "--port", "0", "--tls-port", port)
	}
	if slices.Contains(args, "--cluster-enabled") { // the default is 10,000 above the port, which is not reserved
		port, err = freePort()
		r.args = append(r.args, "--cluster-port", port)
	}
	for name, content := range files {
		err = cmp.Or(err, os.WriteFile(filepath.Join(r.dir, name), content, 0o644))
	}
	if err == nil {
		err = r.Restart(true)
	}
	if err != nil {
		r.Stop()
		return nil, err
	}
	return r, nil
}

// Restart kills the server and starts it again: with the data of the last SAVE if restore is set, and otherwise empty.
func (r *Redis) Restart(restore bool) (err error) {
	r.process.stop(syscall.SIGKILL)
	if !restore {
		if err := os.RemoveAll(filepath.Join(r.dir, "dump.rdb")); err != nil {
			return err
		}
	}
	r.process, err = start(r.credential, "Ready to accept connections", r.program, r.args...)
	return err
}

// Stop stops the server and deletes its data.
func (r *Redis) Stop() {
	r.process.stop(syscall.SIGKILL)
	_ = os.RemoveAll(r.dir) // best effort; this is a temporary directory
}
