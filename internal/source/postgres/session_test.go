package postgres

import (
	"context"
	"fmt"
	"maps"
	"net"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// A proxy refuses the startup parameters that its configuration does not list.
func TestLaterSettingsAreNotStartupParameters(t *testing.T) {
	_, sql := database(t)
	got := fmt.Sprint(run(t, sql, `select setting, source from pg_settings
		where name in ('array_nulls', 'plan_cache_mode') order by name`))
	if want := "[[on session] [force_custom_plan session]]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// droppingConn removes the settings from the startup message, as some proxies do.
type droppingConn struct {
	net.Conn
	started bool
}

func (c *droppingConn) Write(b []byte) (int, error) {
	if c.started {
		return c.Conn.Write(b)
	}
	c.started = true
	var startup pgproto3.StartupMessage
	if err := startup.Decode(b[4:]); err != nil {
		return 0, err
	}
	maps.DeleteFunc(startup.Parameters, func(name, _ string) bool {
		return name != "user" && name != "database" && name != "replication"
	})
	kept, err := startup.Encode(nil)
	if err == nil {
		_, err = c.Conn.Write(kept)
	}
	return len(b), err
}

func TestSettingsSurviveDroppedStartupParameters(t *testing.T) {
	url, sql := database(t)
	run(t, sql, `create table items(id int primary key, day date, raw bytea, long interval, x float8);
		insert into items values (1, '2026-03-04', '\x00ff', '1 day 2 hours', 0.1::float8 + 0.2::float8)`)
	for _, setting := range []string{
		"datestyle = 'SQL, DMY'", "bytea_output = escape", "intervalstyle = iso_8601", "extra_float_digits = 0",
		"client_encoding = latin1", "default_transaction_read_only = on", "statement_timeout = '1h'", "wal_sender_timeout = '1h'",
	} {
		run(t, sql, "alter database "+quoted(strings.ToLower(t.Name()))+" set "+setting)
	}
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "items"}}})
	settingsOf := func(config *pgconn.Config, params map[string]string) string {
		s, err := connect(t.Context(), config, params)
		must(t, err)
		defer s.disconnect()
		return fmt.Sprint(run(t, s, "select name, setting from pg_settings where context = 'user' order by 1"))
	}
	direct := j.connector.config.Copy()
	j.connector.config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := direct.DialFunc(ctx, network, address)
		return &droppingConn{Conn: conn}, err
	}
	for _, params := range []map[string]string{nil, {"replication": "database", "wal_sender_timeout": senderTimeout}} {
		if got, want := settingsOf(j.connector.config, params), settingsOf(direct, params); got != want {
			t.Fatalf("with %v, the settings are\n%s\nwant\n%s", params, got, want)
		}
	}
	const values = `,2026-03-04,\x00ff,1 day 02:00:00,0.30000000000000004`
	must(t, j.open())
	j.readUntil("R items >1" + values)
	run(t, sql, "insert into items select 2, day, raw, long, x from items")
	j.readUntil("I items >2" + values)
}
