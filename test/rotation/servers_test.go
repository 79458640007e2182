//go:build unix

package rotation

import (
	"database/sql"
	"fmt"
	"net/url"
	"strings"
	"testing"

	_ "github.com/go-sql-driver/mysql"
	"github.com/gomodule/redigo/redis"
	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testkit"
)

// systems are the servers that all scenarios share. Each scenario has its own user, and databases of the same name.
type systems struct {
	postgres *servers.Postgres
	mariadb  *servers.MySQL
	redis    *servers.Redis
	kafka    *servers.Kafka

	kafkaAdmin *kadm.Client
	saslAddr   string
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startSystems(t *testing.T) *systems {
	s := &systems{saslAddr: testkit.FreeAddr(t)}
	var err error
	s.postgres, err = servers.StartPostgres("wal_level=logical", "max_connections=200")
	servers.Require(t, err)
	t.Cleanup(s.postgres.Stop)
	must(t, s.postgres.RequirePasswords())

	s.mariadb, err = servers.StartMySQL("mariadb", "--max-password-errors=5", "--skip-name-resolve")
	servers.Require(t, err)
	t.Cleanup(s.mariadb.Stop)

	s.redis, err = servers.StartRedis(nil)
	servers.Require(t, err)
	t.Cleanup(s.redis.Stop)

	open, controller := testkit.FreeAddr(t), testkit.FreeAddr(t)
	listeners := "PLAINTEXT://" + open + ",SASL_PLAINTEXT://" + s.saslAddr
	s.kafka, err = servers.StartKafka(
		"controller.quorum.voters=1@"+controller, "listeners=CONTROLLER://"+controller+","+listeners,
		"advertised.listeners="+listeners, "sasl.enabled.mechanisms=SCRAM-SHA-256",
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
		"listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config="+
			"org.apache.kafka.common.security.scram.ScramLoginModule required;")
	servers.Require(t, err)
	t.Cleanup(s.kafka.Stop)
	s.kafkaAdmin, err = kadm.NewOptClient(kgo.SeedBrokers(open))
	must(t, err)
	t.Cleanup(s.kafkaAdmin.Close)
	return s
}

// account is a user of all systems, with an administrator's connections to its databases.
type account struct {
	*systems
	t      *testing.T
	user   string
	pg, my *sql.DB
}

func newAccount(t *testing.T, s *systems, user string) *account {
	a := &account{systems: s, t: t, user: user}
	a.exec(a.open("pgx", s.postgres.URL), "create user USER superuser", "create database USER")
	a.pg = a.open("pgx", "postgres://postgres@"+a.hostOf(s.postgres.URL)+"/"+user)
	root := "root@tcp(" + a.hostOf(s.mariadb.URL) + ")/"
	a.exec(a.open("mysql", root), "create database USER", "create user USER", "grant all on USER.* to USER",
		"grant select, reload, replication slave, replication client on *.* to USER")
	a.my = a.open("mysql", root+user)
	a.setPassword(oldPassword)
	return a
}

func (a *account) hostOf(address string) string {
	u, err := url.Parse(address)
	must(a.t, err)
	return u.Host
}

func (a *account) open(driver, source string) *sql.DB {
	db, err := sql.Open(driver, source)
	must(a.t, err)
	a.t.Cleanup(func() { _ = db.Close() })
	return db
}

// exec runs statements, in which USER is replaced with the user's name.
func (a *account) exec(db *sql.DB, statements ...string) {
	a.t.Helper()
	for _, statement := range statements {
		_, err := db.ExecContext(a.t.Context(), strings.ReplaceAll(statement, "USER", a.user))
		must(a.t, err)
	}
}

func (a *account) redisDo(command string, args ...any) any {
	conn, err := redis.DialContext(a.t.Context(), "tcp", a.redis.Addr)
	must(a.t, err)
	defer conn.Close()
	reply, err := conn.Do(command, args...)
	must(a.t, err)
	return reply
}

// setPassword changes the password in all systems.
func (a *account) setPassword(password string) {
	altered, err := a.kafkaAdmin.AlterUserSCRAMs(a.t.Context(), nil,
		[]kadm.UpsertSCRAM{{User: a.user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password}})
	must(a.t, err)
	must(a.t, altered.Error())
	a.exec(a.pg, "alter user USER password '"+password+"'")
	a.exec(a.my, "alter user USER identified by '"+password+"'")
	a.redisDo("ACL", "SETUSER", a.user, "on", "resetpass", ">"+password, "~*", "+@all")
}

// disconnect ends the user's sessions, except those with Kafka, which has no such command.
func (a *account) disconnect() {
	a.exec(a.pg, "select pg_terminate_backend(pid) from pg_stat_activity where usename = 'USER'")
	a.exec(a.my, "kill user USER")
	a.redisDo("CLIENT", "KILL", "USER", a.user)
}

// secrets returns the secrets for a password, by name.
func (a *account) secrets(password string) map[string]string {
	credential := a.user + ":" + password + "@"
	return map[string]string{
		"postgres": "postgres://" + credential + a.hostOf(a.postgres.URL) + "/" + a.user,
		"mariadb":  "mysql://" + credential + a.hostOf(a.mariadb.URL) + "/" + a.user,
		"redis":    "redis://" + credential + a.redis.Addr,
		"kafka":    password,
	}
}

// rejections returns how many of the user's logins each database has rejected. Kafka does not log the user.
func (a *account) rejections() map[string]int {
	counts := map[string]int{
		"PostgreSQL": strings.Count(a.postgres.Log(), fmt.Sprintf("password authentication failed for user %q", a.user)),
		"MariaDB":    strings.Count(a.mariadb.Log(), "Access denied for user '"+a.user+"'"),
		"Redis":      0,
	}
	for _, fields := range a.redisDo("ACL", "LOG", 128).([]any) {
		var entry struct {
			User  string `redis:"username"`
			Count int    `redis:"count"`
		}
		must(a.t, redis.ScanStruct(fields.([]any), &entry))
		if entry.User == a.user {
			counts["Redis"] += entry.Count
		}
	}
	return counts
}
