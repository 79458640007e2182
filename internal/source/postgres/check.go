package postgres

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// Check implements source.Checker. It verifies that the source would work, without modifying anything.
func (c *Connector) Check(ctx context.Context) (notes []string, err error) {
	f := &feed{connector: c, types: typeCache{}}
	defer func() {
		f.sql.disconnect()
		f.replication.disconnect()
	}()
	if err = f.connectAndInspect(ctx); err == nil {
		err = f.require(len(c.tables))
	}
	if err == nil && c.selector != nil {
		err = f.checkTopics()
	}
	if err == nil {
		err = f.checkPublishable(ctx)
	}
	if err == nil && c.outbox {
		err = f.checkOutbox(ctx)
	}
	if err == nil {
		notes, err = f.checkWarnings(ctx)
	}
	if err == nil || errors.As(err, new(source.UnknownColumns)) {
		more, failed := f.checkExcludedTables(ctx)
		if notes = append(notes, more...); failed != nil {
			return notes, failed
		}
		return notes, err
	}
	return nil, cdc.CheckError(err, classify(err, c.secrets))
}

// checkTopics returns an error if the events of two tables could not be distinguished.
func (f *feed) checkTopics() error {
	var all []*Relation
	for _, t := range f.tables {
		all = append(all, &Relation{Schema: t.schema, Table: t.name})
	}
	return f.connector.rows.CheckTopics(f.connector.source, all)
}

// checkPublishable returns an error if the source's role cannot publish the tables, or if the configured publication
// does not cover them.
func (f *feed) checkPublishable(ctx context.Context) error {
	p := f.connector.publications
	all, err := f.sql.query(ctx, "select has_database_privilege(current_database(), 'create'), exists(select from pg_publication where pubname = $1)", p.name)
	if err != nil {
		return err
	}
	if len(f.tables) == 0 && len(f.skipped) > 0 && (!p.userManaged || all[0][1] == "t") {
		const maxCauses = 5
		var causes []string
		for _, t := range f.skipped[:min(len(f.skipped), maxCauses)] {
			causes = append(causes, t.reason)
		}
		return stop("none of the matching tables (%d) can be captured: %s", len(f.skipped), strings.Join(causes, ". Also, "))
	}
	if p.userManaged {
		if all[0][1] != "t" {
			return stop("publication %s not found; ask the table owner to run: %s; or omit the publication field", p.name, p.statement(p.name, f.tables))
		}
		return p.covers(ctx, f.sql, f.tables)
	}
	if all[0][0] != "t" || slices.ContainsFunc(f.tables, func(t *table) bool { return !t.owned && !t.matched }) {
		return p.permissionError(f.tables)
	}
	return nil
}

// checkOutbox returns an error if the outbox table lacks a required column.
func (f *feed) checkOutbox(ctx context.Context) error {
	l, err := f.publishedLayout(ctx, f.tables[0])
	if err != nil {
		return err
	}
	if lacks := cdc.MissingOutboxColumns(l.rel); len(lacks) > 0 {
		return stop("%s is not a valid outbox table: missing columns %s", f.tables[0], strings.Join(lacks, ", "))
	}
	return nil
}

// fixedMinorVersions maps each major version to its first minor version that does not lose the changes of a transaction
// which wrote to a table before it was published.
var fixedMinorVersions = map[int]int{14: 18, 15: 13, 16: 9, 17: 5}

// checkWarnings returns warnings about conditions that do not prevent the source from working.
func (f *feed) checkWarnings(ctx context.Context) (notes []string, err error) {
	notes = slices.Concat(f.selectionWarnings(), f.identityWarnings())
	if major, minor := f.server.version/10000, f.server.version%10000; minor < fixedMinorVersions[major] {
		notes = append(notes, "this PostgreSQL version can lose changes to tables that are added to a publication during writes; "+
			"upgrade to the latest minor version")
	}
	broken, err := f.connector.publications.configWarnings(ctx, f.sql, f.server.version, f.connector.outbox)
	if err != nil {
		return nil, err
	}
	parts, err := f.partitionIdentityNotes(ctx)
	if err != nil {
		return nil, err
	}
	generated, err := f.generatedNotes(ctx)
	if err != nil {
		return nil, err
	}
	for _, t := range f.tables {
		if note := generated[t.tableName()]; note != "" {
			notes = append(notes, t.String()+": "+note)
		}
	}
	settings, err := f.settingNotes(ctx)
	if err != nil {
		return nil, err
	}
	excluded, err := f.checkExcluded(ctx)
	return slices.Concat(notes, broken, parts, excluded, settings), err
}

// checkExcludedTables compares exclude_tables with the tables that a pattern can select.
func (f *feed) checkExcludedTables(ctx context.Context) (notes []string, err error) {
	if f.connector.source == nil || len(f.connector.source.Postgres.ExcludeTables) == 0 {
		return nil, nil
	}
	all, err := f.sql.query(ctx, candidatesSQL)
	if err != nil {
		return nil, classify(err, f.connector.secrets)
	}
	existing := make([]resource.TableName, len(all))
	for i, row := range all {
		existing[i] = resource.TableName{Schema: row[0], Table: row[1]}
	}
	return cdc.CheckExcludedTables(f.connector.source, "", false, existing)
}

// checkExcluded compares exclude_columns and the entity mapping with the tables' actual columns.
func (f *feed) checkExcluded(ctx context.Context) (notes []string, err error) {
	if f.connector.rows == nil || len(f.connector.rows.Excluded) == 0 && !f.connector.entities {
		return nil, nil
	}
	states, err := f.openStates(ctx)
	if err != nil {
		return nil, err
	}
	var all []*Relation
	for _, t := range f.names() {
		rel := &Relation{Schema: t[0], Table: t[1]}
		if m := states[t.String()]; m != nil {
			for _, c := range m.Columns {
				rel.Columns = append(rel.Columns, Column{Name: splitColumnEntry(c)[4], Key: slices.Contains(strings.Fields(m.Key), splitColumnEntry(c)[1])})
			}
		}
		all = append(all, rel)
	}
	entities, err := cdc.CheckEntities(f.connector.source, all)
	if err != nil {
		return nil, stop("%s", errs.As(err).Message)
	}
	notes, err = f.connector.rows.CheckExcluded(all)
	return append(entities, notes...), err
}

// partitionIdentitiesSQL lists the tables with REPLICA IDENTITY FULL that have partitions without it.
const partitionIdentitiesSQL = `select t.relname, string_agg(c.relname, ', ' order by c.relname) from json_array_elements_text($1::json) w
	join pg_class t on t.oid = w::oid and t.relkind = 'p' and t.relreplident = 'f' cross join lateral pg_partition_tree(t.oid) l
	join pg_class c on c.oid = l.relid where l.isleaf and c.relreplident <> 'f' group by t.relname`

// partitionIdentityNotes warns about partitions that lack their table's REPLICA IDENTITY FULL, which is not inherited,
// and about tables whose future partitions will have no replica identity.
func (f *feed) partitionIdentityNotes(ctx context.Context) (notes []string, err error) {
	var oids []string
	for _, t := range f.tables {
		if t.canUseFullIdentity() {
			oids = append(oids, t.oid)
		}
		if t.kind == "p" && t.hasIdentity && !t.immediatePrimaryKey {
			notes = append(notes, newPartitionWarning(t))
		}
	}
	all, err := f.sql.query(ctx, partitionIdentitiesSQL, "["+strings.Join(oids, ",")+"]")
	for _, row := range all {
		notes = append(notes, row[0]+" has replica identity full, but its partitions "+row[1]+" do not, so their updates and deletes include only the key of the old row. Set it on each partition")
	}
	return notes, err
}

// newPartitionWarning returns the warning for a partitioned table whose new partitions have no replica identity. The
// source cannot prevent the failure: a partition is published as soon as it exists, and only a superuser can create
// an event trigger that would alter it.
func newPartitionWarning(t *table) string {
	warning := "PostgreSQL will reject updates and deletes on a new partition of " + t.String() +
		", because partitions do not inherit the replica identity. Add a primary key that is not deferrable"
	if t.canUseFullIdentity() {
		warning += ", or run this in the transaction that creates or attaches each partition: " +
			"alter table PARTITION replica identity full"
	}
	return warning
}

// settingNotes warns about server settings that can harm the application or break the source later.
func (f *feed) settingNotes(ctx context.Context) (notes []string, err error) {
	all, err := f.sql.query(ctx, `select current_setting('synchronous_standby_names'), coalesce(current_setting('idle_replication_slot_timeout', true), '0'),
		current_setting('synchronized_standby_slots', true) = '' and exists(select from pg_replication_slots where slot_type = 'physical')`)
	if err != nil {
		return nil, err
	}
	row := all[0]
	if strings.Contains(row[0], "*") {
		notes = append(notes, "synchronous_standby_names is "+row[0]+", so application commits would wait for the source. List the standbys by name")
	}
	if row[1] != "0" {
		notes = append(notes, "idle_replication_slot_timeout is "+row[1]+", so the source loses its replication slot if it is paused for longer than that")
	}
	if row[2] == "t" {
		notes = append(notes, "synchronized_standby_slots is empty, so the source can capture changes that are lost in a failover. "+
			"List the standbys' slots in it")
	}
	return notes, nil
}
