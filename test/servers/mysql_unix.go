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

// MySQL is a MySQL or MariaDB server with its own data directory, GTIDs enabled and a database named shop. It has two
// users: root, without a password, and gesta (password gesta), who may read all tables and the binlog.
type MySQL struct {
	// URL and Follower are the URLs of the shop database for the users root and gesta respectively.
	URL, Follower string

	dir, port  string
	programs   mysqlPrograms
	credential *syscall.Credential
	settings   []string
	process    *process
}

// mysqlPrograms holds the executables and settings that differ between MySQL and MariaDB.
type mysqlPrograms struct {
	server, client string
	initialize     []string // the command that creates a data directory
	settings       []string
}

const mysqlDir = "/usr/local/lib/mysql-9.6.0"

var mysqls = map[string]mysqlPrograms{
	"mysql": {
		server: mysqlDir + "/bin/mysqld", client: mysqlDir + "/bin/mysql",
		initialize: []string{mysqlDir + "/bin/mysqld", "--no-defaults", "--initialize-insecure", "--basedir=" + mysqlDir},
		settings:   []string{"--basedir=" + mysqlDir, "--mysqlx=OFF", "--performance-schema=OFF", "--gtid-mode=ON", "--enforce-gtid-consistency=ON"},
	},
	"mariadb": {
		server: "/usr/sbin/mariadbd", client: "/usr/bin/mariadb",
		initialize: []string{"/usr/bin/mariadb-install-db", "--no-defaults", "--auth-root-authentication-method=normal", "--skip-test-db"},
		settings:   []string{"--binlog-format=ROW", "--binlog-row-image=FULL", "--gtid-strict-mode=ON"},
	},
}

// StartMySQL creates and starts a server. The kind is "mysql" or "mariadb". Settings have the form
// --max-allowed-packet=1M. The caller must call Stop.
func StartMySQL(kind string, settings ...string) (*MySQL, error) {
	if err := checkTier(); err != nil {
		return nil, err
	}
	m := &MySQL{programs: mysqls[kind], settings: settings}
	if !exists(m.programs.server) {
		if _, err := exec.LookPath("micromamba"); err != nil && kind == "mysql" {
			return nil, fmt.Errorf("MySQL %w", errUnavailable)
		}
		return nil, missing(kind)
	}
	var err error
	if m.credential, err = unprivilegedUser("mysql"); err != nil {
		return nil, err
	}
	if m.dir, err = makeDir(m.credential, kind); err != nil {
		return nil, err
	}
	if err = m.create(); err != nil {
		_ = os.RemoveAll(m.dir) // the startup error takes precedence
		return nil, err
	}
	return m, nil
}

func (m *MySQL) create() (err error) {
	if err := m.run(m.programs.initialize[0], append(slices.Clone(m.programs.initialize[1:]), "--datadir="+m.data())...); err != nil {
		return err
	}
	for range 5 {
		if m.port, err = freePort(); err != nil {
			return err
		}
		if err = m.Start(); err == nil {
			break
		}
	}
	if err != nil {
		return err
	}
	m.URL = fmt.Sprintf("mysql://root@127.0.0.1:%s/shop", m.port)
	m.Follower = fmt.Sprintf("mysql://gesta:gesta@127.0.0.1:%s/shop", m.port)
	if err = m.run(m.programs.client, "--no-defaults", "-uroot", "-S", m.socket(), "-e", `create database shop;
		create user gesta@'127.0.0.1' identified by 'gesta'; grant select, reload, replication slave, replication client on *.* to gesta@'127.0.0.1';
		create user if not exists root@'127.0.0.1'; grant all on *.* to root@'127.0.0.1' with grant option`); err != nil {
		m.Kill()
	}
	return err
}

func (m *MySQL) data() string   { return filepath.Join(m.dir, "data") }
func (m *MySQL) socket() string { return filepath.Join(m.dir, "s") }

func (m *MySQL) run(program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.SysProcAttr, cmd.Env = m.dir, &syscall.SysProcAttr{Credential: m.credential}, append(os.Environ(), "TMPDIR="+m.dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", filepath.Base(program), err, strings.TrimSpace(string(out)))
	}
	return nil
}

// Start restarts the server on the same port after Kill or Halt.
func (m *MySQL) Start() (err error) {
	args := slices.Concat([]string{"--no-defaults"}, m.programs.settings, []string{
		"--datadir=" + m.data(), "--bind-address=127.0.0.1", "--port=" + m.port, "--socket=" + m.socket(), "--pid-file=" + filepath.Join(m.dir, "pid"),
		"--tmpdir=" + m.dir, "--server-id=1", "--log-bin=bin", "--binlog-row-metadata=FULL",
	}, m.settings)
	m.process, err = start(m.credential, "ready for connections", m.programs.server, args...)
	return err
}

// Kill terminates the server immediately, simulating a crash.
func (m *MySQL) Kill() { m.process.stop(syscall.SIGKILL) }

// Halt shuts the server down gracefully.
func (m *MySQL) Halt() { m.process.stop(syscall.SIGTERM) }

// Stop terminates the server and removes its directory.
func (m *MySQL) Stop() {
	m.process.stop(syscall.SIGKILL)
	_ = os.RemoveAll(m.dir) // best effort; this is a temporary directory
}
