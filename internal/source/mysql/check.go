package mysql

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// Check implements source.Checker. It verifies that the source would work, without modifying anything.
func (cn *Connector) Check(ctx context.Context) (notes []string, err error) {
	f, err := cn.connect(ctx)
	defer f.disconnect()
	if err == nil {
		notes, err = f.check(ctx)
	}
	if errors.As(err, new(source.UnknownColumns)) {
		return notes, err
	}
	var stopped *source.Stop
	if err = classify(err, cn.secrets); errors.As(err, &stopped) {
		return nil, errs.New(errs.Invalid, "%s", stopped.Message)
	}
	return notes, err
}

// check verifies the tables and the binlog of a connected feed. It returns warnings about conditions that do not
// prevent the source from working.
func (f *feed) check(ctx context.Context) (notes []string, err error) {
	catalog, err := f.connector.catalog(ctx, f.sql, f.server.caseInsensitive)
	if err != nil {
		return nil, err
	}
	var all []*cdc.Relation
	for name, t := range catalog {
		if err = t.checkColumns(); err != nil {
			return nil, err
		}
		if err = f.findCascades(ctx, t); err != nil {
			return nil, err
		}
		if err = f.connector.rejectCascade(t); err != nil {
			return nil, err
		}
		of := queryOf(t).rel
		all = append(all, of)
		if lacks := cdc.OutboxLacks(of); f.connector.outbox && len(lacks) > 0 {
			return nil, stop("%s is not a valid outbox table: missing columns %s", name, strings.Join(lacks, ", "))
		}
		if f.connector.outbox && f.connector.orderBy != "" {
			if err = t.canOrder(f.connector.orderBy); err != nil {
				return nil, err
			}
		}
		if len(t.key) == 0 && !f.connector.outbox {
			notes = append(notes, name+" has no primary key: only inserts are captured, not existing rows, updates or deletes")
		}
	}
	if err = f.checkDump(ctx); err != nil {
		return nil, err
	}
	replicas, err := f.checkReplica(ctx)
	if err != nil {
		return nil, err
	}
	notes = append(append(notes, replicas...), f.retention(ctx)...)
	filters, err := f.checkFilters(ctx)
	if notes = append(notes, filters...); err != nil || f.connector.rows == nil {
		return notes, err
	}
	excluded, err := f.connector.rows.CheckExcluded(all)
	return append(notes, excluded...), err
}

// checkReplica rejects a replica that does not write replicated changes to its binlog. If the user lacks the privilege
// to find out, it returns a note instead.
func (f *feed) checkReplica(ctx context.Context) (notes []string, err error) {
	if f.server.values["log_replica_updates"] != "OFF" && f.server.values["log_slave_updates"] != "OFF" {
		return nil, nil
	}
	const remedy = "restart it with log_replica_updates = ON (log_slave_updates in MariaDB), or use the primary's address"
	from, err := queryRows(ctx, f.sql, "show replica status")
	if err == nil && len(from) > 0 {
		return nil, stop("the server is a replica that does not write replicated changes to its binlog; %s", remedy)
	}
	if err == nil {
		return nil, nil
	}
	if had, err := queryRows(ctx, f.sql, "select @@global.gtid_slave_pos"); err == nil && had[0][0] == "" {
		return nil, nil // this MariaDB server has never replicated anything
	}
	return []string{"if the server is a replica, its binlog omits replicated changes; in that case, " + remedy}, nil
}

// retention warns if the server purges its binlog so soon that a stopped source could miss changes.
func (f *feed) retention(ctx context.Context) []string {
	all, err := queryRows(ctx, f.sql, "select value from mysql.rds_configuration where name = 'binlog retention hours'")
	if err == nil && len(all) == 1 && all[0][0] == "" { // only RDS has this table
		return []string{"RDS purges the binlog as soon as possible, so a stopped source will miss changes; run: " +
			"call mysql.rds_set_configuration('binlog retention hours', 72)"}
	}
	if keeps := f.server.binlogRetention(); keeps > 0 && keeps < 24*time.Hour {
		return []string{fmt.Sprintf("binlog retention is %s: the source will miss changes if it is stopped for longer", keeps)}
	}
	return nil
}

// checkDump verifies that the binlog can be streamed. All nodes run this check at the same time, so it uses a random
// server ID: the server would close the older of two sessions with the same one.
func (f *feed) checkDump(ctx context.Context) error {
	executed, err := f.server.executed(ctx, f.sql)
	if err != nil {
		return err
	}
	d, err := startDump(ctx, f.connector.address, rand.Uint32()|1<<31, executed)
	if err != nil {
		return err
	}
	defer closeConn(d.Conn)
	defer context.AfterFunc(ctx, func() {
		defer errs.Contain(ctx)
		closeConn(d.Conn)
	})()
	if _, err = d.next(); errorNumber(err) == 0 && err != nil {
		return stop("cannot stream the binlog from this address, which may be a proxy (%v); connect to the server directly", err)
	}
	if err != nil {
		return stop("cannot stream the binlog: %v. The source's user needs: grant replication slave on *.*", err)
	}
	return nil
}

// checkFilters rejects a server that filters databases out of its binlog. If the user lacks the privilege to find out,
// it returns a note instead.
func (f *feed) checkFilters(ctx context.Context) (notes []string, err error) {
	all, err := queryRows(ctx, f.sql, "show binary log status")
	if err != nil {
		all, err = queryRows(ctx, f.sql, "show master status")
	}
	if err != nil {
		return []string{"cannot check whether the binlog filters out databases; " + f.server.monitorGrantHint()}, nil
	}
	for _, row := range all {
		if only, without := row[2], row[3]; only != "" || without != "" {
			return nil, stop("the server filters its binlog (binlog_do_db %q, binlog_ignore_db %q); remove these settings, "+
				"because they can apply to the session's default database instead of the table's, which would omit changes", only, without)
		}
	}
	return nil, nil
}

// monitorGrantHint returns the advice to grant the privilege that shows the binlog's status.
func (s *server) monitorGrantHint() string {
	if s.mariadb {
		return "grant binlog monitor on *.* to the source's user"
	}
	return "grant replication client on *.* to the source's user"
}

// atLeast reports whether the server has the given version or a later one.
func (s *server) atLeast(major, minor int) bool {
	var is, next int
	_, _ = fmt.Sscanf(s.version, "%d.%d", &is, &next)
	return is > major || is == major && next >= minor
}
