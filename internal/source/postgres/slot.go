package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// slot describes a replication slot.
type slot struct {
	name      string
	plugin    string
	database  string
	pid       string // process ID of the session that holds the slot
	confirmed LSN    // 0 while the slot is being created
	lost      string // why the slot was invalidated, if it was
}

// findSlot returns the named slot, or nil if it does not exist.
func findSlot(ctx context.Context, sql session, name string, version int) (*slot, error) {
	reason := "''"
	if version >= 170000 {
		reason = "coalesce(invalidation_reason, '')"
	}
	all, err := sql.query(ctx, `select coalesce(plugin, ''), coalesce(database, ''), coalesce(active_pid, 0), coalesce(confirmed_flush_lsn, '0/0'),
		coalesce(wal_status, ''), `+reason+` from pg_replication_slots where slot_name = $1`, name)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	row := all[0]
	s := &slot{name: name, plugin: row[0], database: row[1], pid: row[2]}
	if s.lost = row[5]; s.lost == "" && row[4] == "lost" {
		s.lost = "wal_removed"
	}
	return s, s.confirmed.UnmarshalText([]byte(row[3]))
}

// invalidationReasons describes the reasons for which a server invalidates a slot.
var invalidationReasons = map[string]string{
	"wal_removed":            "it retained more WAL than max_slot_wal_keep_size allows",
	"rows_removed":           "required catalog rows were removed",
	"wal_level_insufficient": "wal_level was lowered",
	"idle_timeout":           "it was idle for longer than idle_replication_slot_timeout",
}

// check returns a gap if the slot cannot resume from the given position.
func (s *slot) check(at LSN) error {
	switch {
	case s.lost != "":
		reason := invalidationReasons[s.lost]
		if reason == "" {
			reason = s.lost
		}
		return gap("the server invalidated replication slot %s: %s. Changes after %s are missing", s.name, reason, at)
	case s.confirmed > at:
		return gap("replication slot %s is at %s, ahead of the source position %s: another client advanced or recreated "+
			"it, or Gesta was restored from a backup", s.name, s.confirmed, at)
	}
	return nil
}

// terminateHolder terminates the session that holds the slot. It is normally an earlier session of this source whose
// loss the server has not noticed.
func (s *slot) terminateHolder(ctx context.Context, sql session) error {
	if s.pid == "0" {
		return nil
	}
	if _, err := sql.query(ctx, "select pg_terminate_backend($1)", s.pid); sqlState(err) == "42501" {
		return fmt.Errorf("replication slot %s is in use by session %s of another role, which the source cannot terminate. Stop "+
			"that client, or run as its role: select pg_terminate_backend(%s)", s.name, s.pid, s.pid)
	} else if err != nil {
		return err
	}
	for range 100 {
		all, err := sql.query(ctx, "select pg_sleep(0.05) from pg_replication_slots where slot_name = $1 and active_pid = $2", s.name, s.pid)
		if err != nil || len(all) == 0 {
			return err
		}
	}
	return fmt.Errorf("replication slot %s is in use by session %s, which did not terminate when the source asked it to", s.name, s.pid)
}

// dropSlot drops a slot, terminating any session that holds it.
func dropSlot(ctx context.Context, sql session, name string, version int) error {
	s, err := findSlot(ctx, sql, name, version)
	if err != nil || s == nil {
		return err
	}
	if err = s.terminateHolder(ctx, sql); err != nil {
		return err
	}
	_, err = sql.query(ctx, "select pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_name = $1", name)
	return err
}

// createSlot creates a slot. The returned snapshot shows the tables as of the slot's start position and is valid until
// the session's next command.
func createSlot(ctx context.Context, sql, replication session, name string, version int, timeout time.Duration) (startLSN LSN, snapshot string, err error) {
	options := "EXPORT_SNAPSHOT"
	if version >= 170000 {
		options = "(SNAPSHOT 'export', FAILOVER)"
	}
	if _, err = replication.run(ctx, fmt.Sprintf("set lock_timeout = %d", timeout.Milliseconds())); err != nil {
		return 0, "", err
	}
	all, err := replication.run(ctx, "CREATE_REPLICATION_SLOT "+quoted(name)+" LOGICAL pgoutput "+options)
	switch {
	case sqlState(err) == "55P03":
		return 0, "", slotBlockedError(ctx, sql)
	case err != nil:
		return 0, "", err
	case len(all) != 1 || len(all[0]) < 3:
		return 0, "", stop("the server returned no start position for the new replication slot")
	}
	return startLSN, all[0][2], startLSN.UnmarshalText([]byte(all[0][1]))
}

// slotBlockedError returns an error that lists the transactions which block the creation of a slot.
func slotBlockedError(ctx context.Context, sql session) error {
	names, err := openTransactions(ctx, sql)
	if err != nil {
		return err
	}
	if len(names) == 0 {
		names = []string{"details are not visible to the source's role (grant it pg_read_all_stats)"}
	}
	return errors.New("replication slot creation is waiting for open transactions: " +
		strings.Join(names, "; ") + ". Wait, or end them (select pg_terminate_backend(PID), rollback prepared 'NAME')")
}

// openTransactions describes the open transactions that hold a transaction ID or snapshot, oldest first.
func openTransactions(ctx context.Context, sql session) ([]string, error) {
	all, err := sql.query(ctx, `select kind || name || ', open for ' || date_trunc('second', now() - began) from (
		select 'session ' kind, pid::text name, xact_start began from pg_stat_activity
			where (backend_xid is not null or backend_xmin is not null) and backend_type = 'client backend' and pid <> pg_backend_pid()
		union all select 'prepared transaction ', gid, prepared from pg_prepared_xacts) o order by began limit 5`)
	names := make([]string, len(all))
	for i, row := range all {
		names[i] = row[0]
	}
	return names, err
}
