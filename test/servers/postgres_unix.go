//go:build unix

package servers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Postgres is a PostgreSQL server with its own data directory. Its only user is postgres, without a password.
type Postgres struct {
	// URL is the URL of the postgres database.
	URL string

	dir, bin, port string
	credential     *syscall.Credential
	settings       []string
	process        *process
}

// StartPostgres creates and starts a server. Settings have the form fsync=on. All servers of one version have
// the same system identifier. The caller must call Stop.
func StartPostgres(settings ...string) (*Postgres, error) {
	if err := checkTier(); err != nil {
		return nil, err
	}
	bin := postgresPrograms()
	if bin == "" {
		return nil, missing("PostgreSQL")
	}
	credential, err := unprivilegedUser("postgres")
	if err != nil {
		return nil, err
	}
	p := &Postgres{bin: bin, credential: credential, settings: settings}
	return p.create((*Postgres).initialize)
}

// Copy starts a new server from a copy of p's data directory, like a restored backup or a promoted standby. p must be
// stopped.
func (p *Postgres) Copy(settings ...string) (*Postgres, error) {
	c := &Postgres{bin: p.bin, credential: p.credential, settings: settings}
	return c.create(func(c *Postgres) error {
		return run(c.credential, c.dir, "cp", "-a", filepath.Join(p.dir, "data"), c.dir)
	})
}

// Standby starts a streaming replica of p, which must be stopped during the call.
func (p *Postgres) Standby(settings ...string) (*Postgres, error) {
	from := "primary_conninfo=host=127.0.0.1 user=postgres port=" + p.port
	c := &Postgres{bin: p.bin, credential: p.credential, settings: append(settings, from, "wal_retrieve_retry_interval=100ms")}
	return c.create(func(c *Postgres) error {
		if err := run(c.credential, c.dir, "cp", "-a", filepath.Join(p.dir, "data"), c.dir); err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(c.dir, "data", "standby.signal"), nil, 0o644)
	})
}

// create makes the server's directory, populates it with fill, and starts the server on a free port.
func (p *Postgres) create(fill func(*Postgres) error) (_ *Postgres, err error) {
	if p.dir, err = makeDir(p.credential, "postgres"); err != nil {
		return nil, err
	}
	if err = fill(p); err == nil {
		for range 5 {
			if p.port, err = freePort(); err != nil {
				break
			}
			if err = p.Start(); err == nil {
				p.URL = fmt.Sprintf("postgres://postgres@127.0.0.1:%s/postgres?sslmode=disable", p.port)
				return p, nil
			}
		}
	}
	_ = os.RemoveAll(p.dir) // the startup error takes precedence
	return nil, err
}

// newestPostgres is the newest major version, which tools/servers installs in addition to the system's.
const newestPostgres = "19"

// NewestPostgres returns the value of the variable POSTGRES that selects the newest version. Pass the error to Require.
func NewestPostgres() (version string, err error) {
	if err := checkTier(); err != nil {
		return "", err
	}
	if !exists(filepath.Join(versionPrograms(newestPostgres), "postgres")) {
		return "", missing("PostgreSQL " + newestPostgres)
	}
	return newestPostgres, nil
}

// versionPrograms returns the directory in which tools/servers installs the executables of a major version.
func versionPrograms(version string) string {
	return filepath.Join("/usr/local/lib/postgresql", version, "bin")
}

// postgresPrograms returns the directory of the PostgreSQL executables. If the variable POSTGRES names a version, it
// uses that version as installed by tools/servers. Otherwise it uses the newest system version, which Debian installs
// outside PATH.
func postgresPrograms() string {
	if version := os.Getenv("POSTGRES"); version != "" {
		return versionPrograms(version)
	}
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/postgres")
	if path, err := exec.LookPath("postgres"); err == nil && len(found) == 0 {
		found = []string{path}
	}
	if len(found) == 0 {
		return ""
	}
	slices.Sort(found)
	return filepath.Dir(found[len(found)-1])
}

func (p *Postgres) initialize() error {
	args := []string{"-D", "data", "-U", "postgres", "-A", "trust", "-E", "UTF8", "--no-locale", "--no-sync"}
	return initialize(p.dir, filepath.Join(p.bin, "postgres"), args, func() error {
		return run(p.credential, p.dir, filepath.Join(p.bin, "initdb"), args...)
	})
}

// RequirePasswords restarts the server so that every user except postgres needs a password.
func (p *Postgres) RequirePasswords() error {
	const rules = "host all postgres 127.0.0.1/32 trust\nhost all all 127.0.0.1/32 scram-sha-256\n"
	if err := os.WriteFile(filepath.Join(p.dir, "data", "pg_hba.conf"), []byte(rules), 0o600); err != nil {
		return err
	}
	p.Shutdown()
	return p.Start()
}

// Start restarts the server on the same port after Kill or Shutdown.
func (p *Postgres) Start() error {
	args := []string{"-D", filepath.Join(p.dir, "data"), "-p", p.port, "-c", "listen_addresses=127.0.0.1", "-c", "unix_socket_directories=", "-c", "logging_collector=off",
		"-c", "fsync=off"}
	for _, setting := range p.settings {
		args = append(args, "-c", setting)
	}
	for tries := 1; ; tries++ { // after Kill, child processes may still hold the shared memory
		started, err := start(p.credential, "ready to accept", filepath.Join(p.bin, "postgres"), args...)
		if err == nil {
			p.process = started
			return nil
		}
		if tries == 20 || !strings.Contains(err.Error(), "still in use") {
			return err
		}
	}
}

// Kill terminates the server immediately, simulating a crash.
func (p *Postgres) Kill() { p.process.stop(syscall.SIGKILL) }

// Shutdown shuts the server down cleanly without waiting for clients.
func (p *Postgres) Shutdown() { p.process.stop(syscall.SIGINT) }

// Stop terminates the server and removes its directory.
func (p *Postgres) Stop() {
	p.process.stop(syscall.SIGQUIT)
	_ = os.RemoveAll(p.dir) // best effort; this is a temporary directory
}

// Log returns up to 1 MiB of the server's latest output.
func (p *Postgres) Log() string { return p.process.log.String() }
