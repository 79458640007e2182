//go:build unix

package servers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// StartPgBouncer puts a pooler in front of a server: each transaction gets any of two connections. It returns the address, and how to end it.
func StartPgBouncer(behind *Postgres) (url string, stop func(), err error) {
	path, err := exec.LookPath("pgbouncer")
	if err != nil {
		if path = "/usr/sbin/pgbouncer"; !exists(path) {
			return "", nil, missing("PgBouncer")
		}
	}
	as, err := ordinary("postgres")
	if err != nil {
		return "", nil, err
	}
	dir, err := folder(as, "pgbouncer")
	if err != nil {
		return "", nil, err
	}
	for range 5 {
		port, failed := freePort()
		if err = failed; err != nil {
			break
		}
		config := filepath.Join(dir, "pgbouncer.ini")
		text := fmt.Sprintf("[databases]\n* = host=127.0.0.1 port=%s user=postgres\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = %s\nunix_socket_dir =\nauth_type = any\npool_mode = transaction\ndefault_pool_size = 2\n", behind.port, port)
		if err = os.WriteFile(config, []byte(text), 0o644); err != nil {
			break
		}
		p, failed := start(as, "process up", path, config)
		if err = failed; err == nil {
			return strings.Replace(behind.URL, ":"+behind.port+"/", ":"+port+"/", 1), func() {
				p.end(syscall.SIGTERM)
				_ = os.RemoveAll(dir) // the system clears what is left of it
			}, nil
		}
	}
	_ = os.RemoveAll(dir) // what matters is why there is no pooler
	return "", nil, err
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
