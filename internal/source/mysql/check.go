package mysql

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// Check implements source.Checker. It verifies that the source would work, without modifying anything.
func (cn *Connector) Check(ctx context.Context) (notes []string, err error) {
	f, err := cn.connect(ctx)
	defer f.disconnect()
	if err == nil {
		notes, err = checker{f}.check(ctx)
	}
	if err == nil || errors.As(err, new(source.UnknownColumns)) {
		more, failed := checker{f}.checkExcludedTables(ctx)
		if notes = append(notes, more...); failed != nil {
			return notes, failed
		}
		return notes, err
	}
	return nil, cdc.CheckError(err, classify(err, cn.secrets))
}

// checker runs the checks on a connected feed that has not been opened.
type checker struct{ *feed }

// check verifies the tables and the binlog of a connected feed. It returns warnings about conditions that do not
// prevent the source from working.
func (f checker) check(ctx context.Context) (notes []string, err error) {
	all, notes, err := f.checkTables(ctx)
	if err != nil {
		return nil, err
	}
	if err = f.checkDump(ctx); err != nil {
		return nil, err
	}
	replicas, err := f.checkReplica(ctx)
	if err != nil {
		return nil, err
	}
	notes = append(append(notes, replicas...), f.retention()...)
	filters, err := f.checkFilters(ctx)
	if notes = append(notes, filters...); err != nil || f.connector.rows == nil {
		return notes, err
	}
	entities, err := cdc.CheckEntities(f.connector.resource, all)
	if err != nil {
		return nil, err
	}
	excluded, err := f.connector.rows.CheckExcluded(all)
	return append(append(notes, entities...), excluded...), err
}

// checkTables verifies the selected tables and returns their relations.
func (f checker) checkTables(ctx context.Context) (all []*cdc.Relation, notes []string, err error) {
	found, err := f.catalog.all(ctx)
	if err != nil {
		return nil, nil, err
	}
	unlistable, err := f.catalog.unlistable(ctx, found)
	if err != nil {
		return nil, nil, err
	}
	notes = f.unmatchedPatterns(found)
	for _, t := range unlistable {
		notes = append(notes, unlistableWarning(t))
	}
	if err = f.capturable(found); err != nil {
		return nil, nil, err
	}
	cascades := newCascadeGraph(f.catalog, f.connector.outbox)
	if _, err = cascades.update(ctx, found, nil); err != nil {
		return nil, nil, err
	}
	if notes = append(notes, uncapturedWarnings(f.uncaptured)...); f.connector.cascadesInterval == 0 {
		notes = append(notes, cascades.warnings()...)
	}
	var cascading []string
	for _, name := range slices.Sorted(maps.Keys(found)) {
		t := found[name]
		of := queryOf(t).rel
		if err = t.checkColumns(); err == nil && f.connector.outbox {
			err = f.checkOutbox(t, of)
		} else if err == nil && !f.connector.fromEnd {
			err = f.connector.checkReadable(t)
		}
		if err != nil {
			return nil, nil, err
		}
		if t.partial {
			notes = append(notes, "the source's user cannot read some columns of "+name+"; snapshots omit them, but the "+
				"change stream includes those that exclude_columns does not list")
		}
		if all = append(all, of); cascades.describe(t.tableName) != "" {
			cascading = append(cascading, name)
		}
	}
	if len(cascading) > 0 && f.connector.cascadesInterval == 0 {
		notes = append(notes, fmt.Sprintf("this server does not write the changes of cascading foreign keys to its binlog, so a "+
			"change that can cascade causes a new snapshot of the affected tables (%d in all, such as %s)", len(cascading), cascading[0]))
	}
	return all, notes, nil
}

// checkOutbox verifies the columns of an outbox table.
func (f checker) checkOutbox(t *table, of *cdc.Relation) error {
	if lacks := cdc.MissingOutboxColumns(of); len(lacks) > 0 {
		return stop("%s is not a valid outbox table: missing columns %s", t, strings.Join(lacks, ", "))
	}
	if f.connector.orderBy != "" {
		return t.canOrder(f.connector.orderBy)
	}
	return nil
}

// unmatchedPatterns returns a note for each pattern that matches none of the found tables.
func (f checker) unmatchedPatterns(found map[string]*table) (notes []string) {
	if !f.connector.hasPatterns() {
		return nil
	}
	tables := slices.Collect(maps.Values(found))
	for _, entry := range f.connector.resource.MySQL.Tables {
		alone := &resource.Source{MySQL: &resource.MySQLSource{Tables: []string{entry}}}
		selector := alone.Selector(f.connector.address.Database, f.server.caseInsensitive)
		if !slices.ContainsFunc(tables, func(t *table) bool { return selector.Selects(t.schema, t.name) }) {
			notes = append(notes, "pattern "+entry+" matches no table that the source's user can read; tables that are created later are captured")
		}
	}
	return notes
}

// checkExcludedTables compares exclude_tables with the tables that the source's user can see.
func (f checker) checkExcludedTables(ctx context.Context) (notes []string, err error) {
	cn := f.connector
	if cn.resource == nil || len(cn.resource.MySQL.ExcludeTables) == 0 {
		return nil, nil
	}
	all, err := queryRows(ctx, f.sql, "select table_schema, table_name from information_schema.tables where table_type <> 'VIEW' order by 1, 2")
	if err != nil {
		return nil, classify(err, cn.secrets)
	}
	existing := make([]resource.TableName, len(all))
	for i, row := range all {
		existing[i] = resource.TableName{Schema: row[0], Table: row[1]}
	}
	return cdc.CheckExcludedTables(cn.resource, cn.address.Database, f.server.caseInsensitive, existing)
}

// checkReplica rejects a replica that does not write replicated changes to its binlog. If the user lacks the privilege
// to find out, it returns a note instead.
func (f checker) checkReplica(ctx context.Context) (notes []string, err error) {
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
func (f checker) retention() []string {
	if f.server.rds && f.server.rdsRetention == 0 {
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
func (f checker) checkDump(ctx context.Context) error {
	executed, err := f.server.executed(ctx, f.sql)
	if err != nil {
		return err
	}
	d, err := startDump(ctx, &f.connector.settings, rand.Uint32()|1<<31, executed)
	if err != nil {
		return err
	}
	defer closeConn(d.Conn)
	defer context.AfterFunc(ctx, func() {
		defer errs.Contain(ctx)
		closeConn(d.Conn)
	})()
	if _, err = d.next(); ctx.Err() != nil {
		return ctx.Err()
	} else if errorNumber(err) == 0 && err != nil {
		return stop("cannot stream the binlog from this address, which may be a proxy (%v); connect to the server directly", err)
	}
	if err != nil {
		return stop("cannot stream the binlog: %v. Run: grant replication slave, replication client on *.* to %s",
			err, f.account(ctx))
	}
	return nil
}

// account returns the source's account as a GRANT statement names it.
func (f checker) account(ctx context.Context) string {
	all, err := queryRows(ctx, f.sql, "select current_user()")
	if err != nil || !strings.Contains(all[0][0], "@") {
		return quoted(f.connector.address.User)
	}
	at := strings.LastIndexByte(all[0][0], '@')
	return quoted(all[0][0][:at]) + "@" + quoted(all[0][0][at+1:])
}

// checkFilters rejects a server that filters databases out of its binlog. If the user lacks the privilege to find out,
// it returns a note instead.
func (f checker) checkFilters(ctx context.Context) (notes []string, err error) {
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
