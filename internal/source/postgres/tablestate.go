package postgres

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// tableState records a table's definition as of its snapshot. It is part of the checkpoint. The replication stream does
// not report when a migration recreates a table, rewrites its rows or detaches a partition, so such changes are
// detected by comparing states.
type tableState struct {
	OID string `json:"oid"`
	// Published identifies the publication and the table's entry in it. A different value means that changes were not
	// published in between.
	Published string `json:"published"`
	// Columns holds one string per column: "d" if it has a default and "-" otherwise, then its number, type, modifier
	// and name.
	Columns []string `json:"columns"`
	// Key lists the attribute numbers of the key columns.
	Key string `json:"key"`
	// Parts lists the leaf partitions, each with its OID and its file node.
	Parts []string `json:"parts"`
	// To is the target topic and key prefix. Excluded lists the excluded columns.
	To       string   `json:"to"`
	Excluded []string `json:"excluded"`
	// Unread is set until the table's snapshot is complete.
	Unread bool `json:"unread"`
	// After is the key of the last row that the snapshot has read.
	After []string `json:"after"`
}

// tableStatesSQL reads the state of the selected tables. A table that was created as a partition started out empty, so
// its rows are in the stream, whereas an attached table brings its own rows. The query tells them apart by xmin: the
// pg_inherits and pg_type rows are written together when a partition is created, but attaching writes only the
// pg_inherits row.
const tableStatesSQL = `select n.nspname || '.' || t.relname, t.oid,
	(select coalesce(max(concat(p.oid, ' ', r.oid, case when p.pubname = $3 then ' inserts' end)), '') from pg_publication p
		left join pg_publication_rel r on r.prpubid = p.oid and r.prrelid = t.oid
		where r.oid is not null and p.pubname in ($2, $3) or p.pubname = $2 and $3 = ''),
	(select json_agg(concat_ws(' ', case when a.atthasdef and a.attgenerated = '' then 'd' else '-' end, a.attnum, a.atttypid, a.atttypmod,
		a.attname) order by a.attnum) from pg_attribute a where a.attrelid = t.oid and a.attnum > 0 and not a.attisdropped),
	(select coalesce(json_agg(concat_ws(' ', c.oid, c.relfilenode, case when i.xmin = y.xmin then 'made' else 'attached' end) order by c.oid), '[]')
		from pg_partition_tree(t.oid) l join pg_class c on c.oid = l.relid join pg_inherits i on i.inhrelid = c.oid join pg_type y on y.typrelid = c.oid
		where l.isleaf and t.relkind = 'p'),
	(select coalesce(string_agg(k::text, ' ' order by k), '') from pg_index i, unnest(i.indkey[:i.indnkeyatts - 1]) k where i.indrelid = t.oid
		and case t.relreplident when 'i' then i.indisreplident else i.indisprimary end)
	from json_array_elements($1::json) w join pg_namespace n on n.nspname = w->>0 join pg_class t on t.relnamespace = n.oid and t.relname = w->>1`

// readTableStates returns the current state of each existing selected table, by name.
func (c *Connector) readTableStates(ctx context.Context, sql session) (map[string]*tableState, error) {
	wanted, err := json.Marshal(c.tables)
	if err != nil {
		return nil, err
	}
	inserts := c.publications.inserts()
	if c.publications.userManaged {
		inserts = ""
	}
	all, err := sql.query(ctx, tableStatesSQL, string(wanted), c.publications.name, inserts)
	if err != nil {
		return nil, err
	}
	states := map[string]*tableState{}
	for _, row := range all {
		m := &tableState{OID: row[1], Published: row[2], Key: row[5]}
		if err := json.Unmarshal([]byte(row[3]), &m.Columns); err != nil {
			return nil, err
		}
		if err := json.Unmarshal([]byte(row[4]), &m.Parts); err != nil {
			return nil, err
		}
		states[row[0]] = m
	}
	for _, t := range c.tables {
		if m := states[t[0]+"."+t[1]]; m != nil && c.declared != nil {
			m.setTarget(c.declared, &Relation{Schema: t[0], Table: t[1]})
		}
	}
	return states, nil
}

// setTarget records the table's target and excluded columns from the source's definition.
func (ts *tableState) setTarget(s *resource.Source, rel *Relation) {
	rows := databaseOf(s.Postgres)
	ts.To = cdc.TopicOf(s, rel) + "/" + rows.KeyPrefix(s, rel)
	for _, c := range ts.Columns {
		if name := column(c)[4]; rows.Excludes(rel, name) {
			ts.Excluded = append(ts.Excluded, name)
		}
	}
}

// insertsOnly is the suffix of tableState.Published for a table without a replica identity.
const insertsOnly = " inserts"

// missed returns why changes to a table may have been missed, or "". A move to the inserts-only publication does not
// count, because the source makes that move itself.
func (ts *tableState) missed(now *tableState) string {
	switch {
	case ts.OID != now.OID:
		return "was recreated"
	case ts.Published == interrupted && now.Published != interrupted:
		return "had changes that were not captured"
	case ts.Published == now.Published || strings.HasSuffix(now.Published, insertsOnly) && !strings.HasSuffix(ts.Published, insertsOnly):
		return ""
	case now.Published == "":
		return "was removed from the publication"
	}
	return "has a new or changed entry in the publication"
}

// snapshotReason returns why a table needs a new snapshot, or "".
func (ts *tableState) snapshotReason(now *tableState) string {
	if why := ts.missed(now); why != "" {
		return why
	}
	switch {
	case ts.Key != "" && now.Key != "" && ts.Key != now.Key:
		return "has a different primary key"
	case ts.Key == "" && now.Key != "" && !strings.HasSuffix(now.Published, insertsOnly):
		return "has a new primary key"
	case ts.To != "" && ts.To != now.To:
		return "has a different target topic or key prefix"
	case slices.ContainsFunc(ts.Excluded, func(name string) bool { return !slices.Contains(now.Excluded, name) }):
		return "has a column that is no longer excluded"
	}
	for _, c := range now.Columns {
		if why := ts.changedColumn(column(c)); why != "" {
			return why
		}
	}
	return ts.changedPartitions(now.Parts)
}

// column splits an entry of tableState.Columns into default flag, number, type, modifier and name.
func column(text string) []string { return strings.SplitN(text, " ", 5) }

// changedColumn returns why a column requires a new snapshot, or "". now is its current entry, split by column.
func (ts *tableState) changedColumn(now []string) string {
	namesake := false
	for _, c := range ts.Columns {
		was := column(c)
		if was[1] == now[1] {
			if !slices.Equal(was[2:], now[2:]) {
				return "has a modified column " + now[4]
			}
			return ""
		}
		namesake = namesake || was[4] == now[4]
	}
	if namesake || now[0] == "d" {
		return "has a new column " + now[4] + " that may contain values"
	}
	return ""
}

// changedPartitions returns why a change of the leaf partitions requires a new snapshot, or "".
func (ts *tableState) changedPartitions(now []string) string {
	for _, was := range ts.Parts {
		oid, _, _ := strings.Cut(was, " ")
		if !slices.ContainsFunc(now, func(p string) bool { return strings.HasPrefix(p, oid+" ") }) {
			return "had a partition detached or dropped"
		}
		if !slices.Contains(now, was) {
			return "has a partition whose rows were replaced"
		}
	}
	for _, p := range now {
		if !slices.Contains(ts.Parts, p) && strings.HasSuffix(p, " attached") {
			return "had a partition attached"
		}
	}
	return ""
}

// same reports whether the stored state already matches the current one.
func (ts *tableState) same(now *tableState) bool {
	return ts.Published == now.Published && ts.Key == now.Key && ts.To == now.To && slices.Equal(ts.Columns, now.Columns) &&
		slices.Equal(ts.Parts, now.Parts) && slices.Equal(ts.Excluded, now.Excluded)
}

// compare compares the current table states with those in the checkpoint. It returns the checkpoint changes and, as
// determined by changed, the reasons why known tables need a new snapshot. If read is true, tables that are new to the
// source get a snapshot.
func (p *position) compare(now map[string]*tableState, read bool, changed func(was, now *tableState) string) (changes patch, again []string) {
	changes = patch{}
	for name, m := range now {
		was := p.Tables[name]
		switch {
		case was == nil:
			m.Unread = read
		default:
			why := changed(was, m)
			if m.Unread = was.Unread || why != ""; why == "" {
				m.After = was.After
			}
			if why != "" {
				again = append(again, name+" "+why)
			} else if was.same(m) {
				continue
			}
		}
		changes[name] = m
	}
	for name := range p.Tables {
		if now[name] == nil {
			changes[name] = nil
		}
	}
	slices.Sort(again)
	return changes, again
}
