package peer

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/gesta-db/gesta/bench/peers/internal/process"
)

// MySQLSource is a MySQL or MariaDB database whose tables are captured.
type MySQLSource struct {
	URL    string
	client []string
	server *process.Server
}

// mysqlPrograms holds the server, the client and the command that initializes a data directory.
type mysqlPrograms struct {
	server, client string
	initialize     []string
	settings       []string
}

var mysqlFlavors = map[string]mysqlPrograms{
	"mysql": {"mysqld", "mysql", []string{"mysqld", "--no-defaults", "--initialize-insecure"},
		[]string{"--mysqlx=OFF", "--gtid-mode=ON", "--enforce-gtid-consistency=ON"}},
	"mariadb": {"mariadbd", "mariadb", []string{"mariadb-install-db", "--no-defaults", "--auth-root-authentication-method=normal", "--skip-test-db"},
		[]string{"--binlog-format=ROW", "--gtid-strict-mode=ON"}},
}

// OpenMySQLSource starts a server with a binlog suitable for CDC. The kind is "mysql" or "mariadb".
func OpenMySQLSource(ctx context.Context, dir, kind string) (*MySQLSource, error) {
	p := mysqlFlavors[kind]
	bin := findServerDir(ctx, p.server, kind)
	if bin == "" {
		return nil, fmt.Errorf("cannot find %s for %s; install it with tools/servers", p.server, kind)
	}
	if kind == "mysql" {
		base := "--basedir=" + filepath.Dir(bin)
		p.initialize, p.settings = append(p.initialize[:2:2], base, p.initialize[2]), append(p.settings[:len(p.settings):len(p.settings)], base)
		p.initialize[0] = filepath.Join(bin, p.initialize[0])
	}
	credentials, err := credentialsOf("mysql")
	if err != nil {
		return nil, err
	}
	if dir, err = os.MkdirTemp(dir, kind); err != nil {
		return nil, err
	}
	if credentials != nil {
		if err := os.Chown(dir, int(credentials.Uid), int(credentials.Gid)); err != nil {
			return nil, err
		}
	}
	data := filepath.Join(dir, "data")
	initCmd := exec.CommandContext(ctx, p.initialize[0], append(p.initialize[1:len(p.initialize):len(p.initialize)], "--datadir="+data)...)
	initCmd.Dir, initCmd.SysProcAttr, initCmd.Env = dir, &syscall.SysProcAttr{Credential: credentials}, append(os.Environ(), "TMPDIR="+dir)
	if out, err := initCmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%s: %w: %s", p.initialize[0], err, out)
	}
	addr, err := freeAddress()
	if err != nil {
		return nil, err
	}
	_, port, _ := net.SplitHostPort(addr)
	socket := filepath.Join(os.TempDir(), "gesta-bench-"+port)
	client := filepath.Join(bin, p.client)
	if _, err := os.Stat(client); err != nil {
		client = p.client // Debian installs the client in another directory
	}
	i := &MySQLSource{URL: "mysql://root@" + addr + "/bench?ssl-mode=DISABLED", client: []string{client, "--no-defaults", "-uroot", "-S", socket}}
	i.server, err = process.Start(process.Spec{Path: filepath.Join(bin, p.server), Dir: dir, User: credentials, Env: []string{"TMPDIR=" + dir}, Args: append([]string{"--no-defaults",
		"--datadir=" + data, "--tmpdir=" + dir, "--bind-address=127.0.0.1", "--port=" + port, "--socket=" + socket, "--pid-file=" + filepath.Join(dir, "pid"),
		"--server-id=1", "--log-bin=bin", "--binlog-row-metadata=FULL"}, p.settings...)})
	if err != nil {
		return nil, err
	}
	if err = waitReady(ctx, i.server, func(ctx context.Context) error {
		return i.run(ctx, "", "create database if not exists bench; create user if not exists root@'127.0.0.1'; grant all on *.* to root@'127.0.0.1' with grant option")
	}); err != nil {
		i.Close()
		return nil, err
	}
	return i, nil
}

// findServerDir returns the directory that contains the server, searching PATH and then the directory in which
// tools/servers installs MySQL. It checks the version, because MariaDB also installs a binary under MySQL's name.
func findServerDir(ctx context.Context, server, kind string) string {
	installed, _ := filepath.Glob("/usr/local/lib/mysql-*/bin") // the pattern is valid
	for _, dir := range append(filepath.SplitList(os.Getenv("PATH")), installed...) {
		version, err := exec.CommandContext(ctx, filepath.Join(dir, server), "--no-defaults", "--version").Output()
		if err == nil && strings.Contains(string(version), "MariaDB") == (kind == "mariadb") {
			return dir
		}
	}
	return ""
}

// credentialsOf returns the credentials of the named account if the caller is root, and nil otherwise.
func credentialsOf(name string) (*syscall.Credential, error) {
	if os.Getuid() != 0 {
		return nil, nil
	}
	u, err := user.Lookup(name)
	if err != nil {
		return nil, fmt.Errorf("%s cannot run as root: %w", name, err)
	}
	uid, _ := strconv.ParseUint(u.Uid, 10, 32) // IDs are always numeric
	gid, _ := strconv.ParseUint(u.Gid, 10, 32)
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, nil
}

func (i *MySQLSource) run(ctx context.Context, database, statements string) error {
	cmd := exec.CommandContext(ctx, i.client[0], append(i.client[1:len(i.client):len(i.client)], database)...)
	cmd.Stdin = strings.NewReader(statements)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", i.client[0], err, out)
	}
	return nil
}

// Table creates a table.
func (i *MySQLSource) Table(ctx context.Context, name string) error {
	return i.run(ctx, "bench", "create table "+name+` (id bigint auto_increment primary key, name varchar(100) not null, total decimal(20, 1) not null,
		notes text not null, made timestamp not null default now())`)
}

// CommitTransactions commits the given number of transactions with the given number of rows each. They need not be
// synced individually, because only the reader is measured.
func (i *MySQLSource) CommitTransactions(ctx context.Context, table string, transactions, rows int) error {
	one := make([]string, rows)
	for n := range one {
		one[n] = fmt.Sprintf("('item %d', %d.5, '%s')", n, n, strings.Repeat("notes ", 20))
	}
	insert := "insert into " + table + " (name, total, notes) values " + strings.Join(one, ", ") + ";\n"
	return i.run(ctx, "bench", "set global innodb_flush_log_at_trx_commit = 0, global sync_binlog = 0;\n"+strings.Repeat(insert, transactions))
}

// Close stops the server.
func (i *MySQLSource) Close() { i.server.Stop() }
