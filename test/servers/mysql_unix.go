//go:build unix

package servers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
)

// MySQL is a MySQL or MariaDB server with its own data directory, GTIDs enabled and a database named shop. It has two
// users: root, without a password, and gesta (password gesta), who may read all tables and the binlog.
type MySQL struct {
	// URL and ReplicationURL are the URLs of the shop database for the users root and gesta respectively.
	URL, ReplicationURL string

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
		settings:   []string{"--binlog-format=ROW", "--binlog-row-image=FULL", "--gtid-strict-mode=ON", "--debug-no-sync"},
	},
}

// DurableMySQL holds the settings that make MySQL and MariaDB sync their writes, for benchmarks.
var DurableMySQL = []string{"--sync-binlog=1", "--innodb-flush-log-at-trx-commit=1", "--innodb-flush-method=O_DIRECT", "--loose-debug-no-sync=OFF"}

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
	command := m.programs.initialize
	if err := initialize(m.dir, m.programs.server, command, func() error {
		return run(m.credential, m.dir, command[0], append(slices.Clone(command[1:]), "--datadir="+m.data())...)
	}); err != nil {
		return err
	}
	// Without this file, MySQL generates a server UUID that differs from the template's.
	if err := os.RemoveAll(filepath.Join(m.data(), "auto.cnf")); err != nil {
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
	m.ReplicationURL = fmt.Sprintf("mysql://gesta:gesta@127.0.0.1:%s/shop", m.port)
	if err = run(m.credential, m.dir, m.programs.client, "--no-defaults", "-uroot", "-S", m.socket(), "-e", `create database shop;
		create user gesta@'127.0.0.1' identified by 'gesta'; grant select, reload, replication slave, replication client on *.* to gesta@'127.0.0.1';
		create user if not exists root@'127.0.0.1'; grant all on *.* to root@'127.0.0.1' with grant option`); err != nil {
		m.Kill()
	}
	return err
}

func (m *MySQL) data() string   { return filepath.Join(m.dir, "data") }
func (m *MySQL) socket() string { return filepath.Join(m.dir, "s") }

// Start restarts the server on the same port after Kill or Shutdown.
func (m *MySQL) Start() (err error) {
	args := slices.Concat([]string{"--no-defaults"}, m.programs.settings, []string{
		"--datadir=" + m.data(), "--bind-address=127.0.0.1", "--port=" + m.port, "--socket=" + m.socket(), "--pid-file=" + filepath.Join(m.dir, "pid"),
		"--tmpdir=" + m.dir, "--server-id=1", "--log-bin=bin", "--binlog-row-metadata=FULL",
		"--sync-binlog=0", "--innodb-flush-log-at-trx-commit=2", "--innodb-flush-method=nosync",
	}, m.settings)
	m.process, err = start(m.credential, "ready for connections", m.programs.server, args...)
	return err
}

// Kill terminates the server immediately, simulating a crash.
func (m *MySQL) Kill() { m.process.stop(syscall.SIGKILL) }

// Shutdown shuts the server down gracefully.
func (m *MySQL) Shutdown() { m.process.stop(syscall.SIGTERM) }

// Stop terminates the server and removes its directory.
func (m *MySQL) Stop() {
	m.process.stop(syscall.SIGKILL)
	_ = os.RemoveAll(m.dir) // best effort; this is a temporary directory
}

// Log returns up to 1 MiB of the server's latest output.
func (m *MySQL) Log() string { return m.process.log.String() }
