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

// StartPgBouncer starts PgBouncer in front of a server, in transaction pooling mode with two connections. It returns
// the pooler's URL and a function that stops it.
func StartPgBouncer(server *Postgres) (url string, stop func(), err error) {
	path, err := exec.LookPath("pgbouncer")
	if err != nil {
		if path = "/usr/sbin/pgbouncer"; !exists(path) {
			return "", nil, missing("PgBouncer")
		}
	}
	credential, err := unprivilegedUser("postgres")
	if err != nil {
		return "", nil, err
	}
	dir, err := makeDir(credential, "pgbouncer")
	if err != nil {
		return "", nil, err
	}
	for range 5 {
		port, failed := freePort()
		if err = failed; err != nil {
			break
		}
		config := filepath.Join(dir, "pgbouncer.ini")
		text := fmt.Sprintf("[databases]\n* = host=127.0.0.1 port=%s user=postgres\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = %s\nunix_socket_dir =\nauth_type = any\npool_mode = transaction\ndefault_pool_size = 2\n", server.port, port)
		if err = os.WriteFile(config, []byte(text), 0o644); err != nil {
			break
		}
		p, failed := start(credential, "process up", path, config)
		if err = failed; err == nil {
			return strings.Replace(server.URL, ":"+server.port+"/", ":"+port+"/", 1), func() {
				p.stop(syscall.SIGTERM)
				_ = os.RemoveAll(dir) // best effort; this is a temporary directory
			}, nil
		}
	}
	_ = os.RemoveAll(dir) // the startup error takes precedence
	return "", nil, err
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
