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
// detected by comparing states. A difference causes a new snapshot unless it is known not to change existing rows.
type tableState struct {
	OID string `json:"oid"`
	// Published identifies the publication and the table's entry in it. A different value means that changes were not
	// published in between.
	Published string `json:"published"`
	// Columns holds one string per column: "d" if adding it may have given values to existing rows and "-" otherwise,
	// then its number, type, modifier and name.
	Columns []string `json:"columns"`
	// Key lists the attribute numbers of the key columns.
	Key string `json:"key"`
	// Partitions lists the leaf partitions, each with its OID and its file node.
	Partitions []string `json:"parts"`
	// Target is the target topic and key prefix. Excluded lists the excluded columns.
	Target   string   `json:"to"`
	Excluded []string `json:"excluded"`
	// Fingerprint is nil in a checkpoint of an earlier release.
	Fingerprint *fingerprint `json:"fingerprint"`
	// NeedsSnapshot is set until the table's snapshot is complete.
	NeedsSnapshot bool `json:"unread"`
	// ResumeKey is the key of the last row that the snapshot has read.
	ResumeKey []string `json:"after"`
}

// publicationEntry joins the publication p that table t is streamed through with the table's entry r, if it has one. $2
// is the main publication, and $3 the inserts-only one or "".
const publicationEntry = `pg_publication p left join pg_publication_rel r on r.prpubid = p.oid and r.prrelid = t.oid
	where r.oid is not null and p.pubname in ($2, $3) or p.pubname = $2 and $3 = ''`

// columnFilled is a SQL condition that is true if adding column a to table t may have given values to existing rows.
const columnFilled = `a.atthasdef and a.attgenerated = '' or a.attidentity <> '' or ` + missingValue + ` is not null`

// tableStatesSQL reads the state of the selected tables. A table that was created as a partition started out empty, so
// its rows are in the stream, whereas an attached table brings its own rows. The query tells them apart by xmin: the
// pg_inherits and pg_type rows are written together when a partition is created, but attaching writes only the
// pg_inherits row.
const tableStatesSQL = `select w.place - 1, t.oid,
	(select coalesce(max(concat(p.oid, ' ', r.oid, case when p.pubname = $3 then ' inserts' end)), '') from ` + publicationEntry + `),
	(select coalesce(json_agg(concat_ws(' ', case when ` + columnFilled + ` then 'd' else '-' end, a.attnum, a.atttypid, a.atttypmod,
		a.attname) order by a.attnum), '[]') from pg_attribute a where a.attrelid = t.oid and a.attnum > 0 and not a.attisdropped),
	(select coalesce(json_agg(concat_ws(' ', c.oid, c.relfilenode, case when i.xmin = y.xmin then 'made' else 'attached' end) order by c.oid), '[]')
		from pg_partition_tree(t.oid) l join pg_class c on c.oid = l.relid join pg_inherits i on i.inhrelid = c.oid join pg_type y on y.typrelid = c.oid
		where l.isleaf and t.relkind = 'p'),
	` + keysColumn + `,
	` + fingerprintColumns + `
	from json_array_elements($1::json) with ordinality w(name, place) join pg_namespace n on n.nspname = w.name->>0
	join pg_class t on t.relnamespace = n.oid and t.relname = w.name->>1`

// readTableStates returns the current state of each of the given tables that exists, by name.
func (f *feed) readTableStates(ctx context.Context, sql session, tables ...tableName) (map[string]*tableState, error) {
	c := f.connector
	inserts := c.publications.inserts()
	if c.publications.userManaged {
		inserts = ""
	}
	all, err := sql.query(ctx, tableStatesSQL, jsonText(tables), c.publications.name, inserts)
	if err != nil {
		return nil, err
	}
	states := map[string]*tableState{}
	for _, row := range all {
		name := tables[parseNumber(row[0])]
		key, err := f.chooseKey(name, row[1], row[5])
		if err != nil {
			return nil, err
		}
		m := &tableState{OID: row[1], Published: row[2], Key: key.String()}
		if err := json.Unmarshal([]byte(row[3]), &m.Columns); err != nil {
			return nil, err
		}
		if err := json.Unmarshal([]byte(row[4]), &m.Partitions); err != nil {
			return nil, err
		}
		if m.Fingerprint, err = readFingerprint(row[6:]); err != nil {
			return nil, err
		}
		rel := &Relation{ID: parseNumber(m.OID), Schema: name[0], Table: name[1]}
		if m.Fingerprint.KeyOrder = key; c.routing != nil {
			m.setTarget(c.routing, rel)
		}
		m.Fingerprint.defined = f.latestDefinition(rel).Columns
		m.Fingerprint.definitionsSuffice = func() bool {
			return c.environment.DefinitionsSuffice != nil && c.environment.DefinitionsSuffice(cdc.TopicOf(c.source, rel))
		}
		states[name.String()] = m
	}
	return states, nil
}

// setTarget records the table's target and excluded columns from the source's definition.
func (ts *tableState) setTarget(s *resource.Source, rel *Relation) {
	rows := databaseOf(s.Postgres)
	ts.Target = cdc.TopicOf(s, rel) + "/" + rows.KeyPrefix(s, rel)
	for _, c := range ts.Columns {
		if name := splitColumnEntry(c)[4]; rows.Excludes(rel, name) {
			ts.Excluded = append(ts.Excluded, name)
		}
	}
}

// insertsOnly is the suffix of tableState.Published for a table without a replica identity.
const insertsOnly = " inserts"

// missedChangesReason returns why changes to a table may have been missed, or "". A move to the inserts-only
// publication does not count, because the source makes that move itself.
func (ts *tableState) missedChangesReason(now *tableState) string {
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
	if reason := ts.missedChangesReason(now); reason != "" {
		return reason
	}
	switch {
	case ts.Published == now.Published && ts.Fingerprint != nil && ts.Fingerprint.Publication != now.Fingerprint.Publication:
		return "is in a publication that was altered"
	case ts.Key == "" && now.Key != "":
		return "has a new primary key"
	case ts.Key != "" && now.Key == "":
		return "no longer has a key"
	case ts.Key != now.Key || ts.Fingerprint != nil && ts.Fingerprint.KeyOrder != nil && !slices.Equal(ts.Fingerprint.KeyOrder, now.Fingerprint.KeyOrder):
		return "has a different primary key"
	case ts.keyHadIncluded(now):
		return "has streams whose keys contain INCLUDE columns"
	case ts.Target != "" && ts.Target != now.Target:
		return "has a different target topic or key prefix"
	case slices.ContainsFunc(ts.Excluded, func(name string) bool { return !slices.Contains(now.Excluded, name) }):
		return "has a column that is no longer excluded"
	}
	for _, c := range now.Columns {
		if reason := ts.changedColumn(splitColumnEntry(c), now); reason != "" {
			return reason
		}
	}
	if reason := ts.changedPartitions(now); reason != "" || ts.Fingerprint == nil {
		return reason
	}
	return ts.Fingerprint.changed(now.Fingerprint, !strings.HasSuffix(now.Published, " "))
}

// keyHadIncluded reports whether the table was captured by an earlier release, which made the INCLUDE columns of the
// key index part of the stream key, and has such columns.
func (ts *tableState) keyHadIncluded(now *tableState) bool {
	return ts.Fingerprint == nil && now.Fingerprint != nil && len(now.Fingerprint.included) > 0
}

// splitColumnEntry splits an entry of tableState.Columns into default flag, number, type, modifier and name.
func splitColumnEntry(text string) []string { return strings.SplitN(text, " ", 5) }

// columnIndex returns the index in Columns of the column with the given attribute number, or -1.
func (ts *tableState) columnIndex(attnum string) int {
	prefix := attnum + " "
	return slices.IndexFunc(ts.Columns, func(entry string) bool { return strings.HasPrefix(entry[len("- "):], prefix) })
}

// changedColumn returns why a column requires a new snapshot, or "". c is its entry in now, split by column.
func (ts *tableState) changedColumn(c []string, now *tableState) string {
	i := ts.columnIndex(c[1])
	switch {
	case i < 0 && !ts.addedUniformly(c, now):
		return "has a new column " + c[4] + " that may contain values"
	case i >= 0 && !ts.keepsValues(splitColumnEntry(ts.Columns[i]), c, now):
		return "has a modified column " + c[4]
	case ts.Fingerprint != nil && slices.Contains(ts.Fingerprint.Filled, c[1]) && now.Fingerprint.lacksInitial(c[1]):
		return "has a new column " + c[4] + " whose default is not in its definition"
	case ts.Fingerprint != nil && slices.Contains(ts.Fingerprint.Generated, c[1]) && !slices.Contains(now.Fingerprint.Generated, c[1]):
		return "has a column " + c[4] + " that is no longer generated"
	}
	return ""
}

// keepsValues reports whether a column is unchanged, or has only been given a name that no events have.
func (ts *tableState) keepsValues(was, c []string, now *tableState) bool {
	return slices.Equal(was[2:4], c[2:4]) && (was[4] == c[4] ||
		ts.Fingerprint != nil && !ts.hasColumn(c[4]) && !slices.Contains(ts.Fingerprint.Former, c[4]) && now.Fingerprint.definitionsSuffice())
}

// addedUniformly reports whether a new column is absent from the events of the existing rows, and is known to be NULL in
// them or to have a value that the table's definition can carry.
func (ts *tableState) addedUniformly(c []string, now *tableState) bool {
	was := ts.Fingerprint
	if ts.hasColumn(c[4]) || was == nil {
		return !ts.hasColumn(c[4]) && c[0] != "d"
	}
	added := 0
	for _, entry := range now.Columns {
		if int(parseNumber(splitColumnEntry(entry)[1])) > was.Attributes {
			added++
		}
	}
	// A rewrite stores a default in the rows and leaves no trace of it in the catalog. A column that was dropped since
	// the last check may have had the same name just before.
	dropped := was.Attributes+added != now.Fingerprint.Attributes || len(ts.Columns)+added != len(now.Columns)
	return was.File == now.Fingerprint.File && !dropped && !slices.Contains(was.Former, c[4]) &&
		(c[0] != "d" || now.Fingerprint.definitionsSuffice())
}

func (ts *tableState) hasColumn(name string) bool {
	return slices.ContainsFunc(ts.Columns, func(c string) bool {
		return strings.HasSuffix(c, name) && splitColumnEntry(c)[4] == name // splitting every entry is slow for wide tables
	})
}

// inherit copies from a table's previous state the history that the catalog does not have.
func (ts *tableState) inherit(was *tableState) {
	if ts == was || ts.Fingerprint == nil { // the table is absent
		return
	}
	ts.Fingerprint.Unkeyed = ts.Key != "" && (was.Key == "" || was.Fingerprint != nil && was.Fingerprint.Unkeyed)
	if p := was.Fingerprint; p != nil {
		ts.Fingerprint.FormerKeys = p.FormerKeys
		for _, name := range p.Former {
			ts.addFormer(name)
		}
		if ts.OID == was.OID && p.Attributes == ts.Fingerprint.Attributes {
			ts.Fingerprint.Added = min(ts.Fingerprint.Added, p.Added)
		}
		if ts.OID == was.OID {
			ts.inheritColumns(was)
		}
	}
	for _, c := range was.Columns {
		ts.addFormer(splitColumnEntry(c)[4])
	}
	if was.keyHadIncluded(ts) {
		ts.Fingerprint.FormerKeys = [][]string{ts.keyColumns(ts.Fingerprint.included...)}
	}
	ts.addFormerKey(was.keyColumns())
}

// inheritColumns extends the previous state's Filled and Renamed by the changes since.
func (ts *tableState) inheritColumns(was *tableState) {
	p := ts.Fingerprint
	p.Filled, p.Renamed = slices.Clone(was.Fingerprint.Filled), slices.Clone(was.Fingerprint.Renamed)
	for _, attnum := range p.missing {
		if int(parseNumber(attnum)) > was.Fingerprint.Attributes {
			p.Filled = append(p.Filled, attnum)
		}
	}
	for _, entry := range was.Columns {
		c := splitColumnEntry(entry)
		if i := ts.columnIndex(c[1]); i >= 0 && splitColumnEntry(ts.Columns[i])[4] != c[4] {
			p.Renamed = append(p.Renamed, c[1]+" "+c[4])
		}
	}
}

// addFormerKey records that events have the given key. A key whose columns have the types of the current one gives its
// streams names of the same form, and is ignored.
func (ts *tableState) addFormerKey(key []string) {
	sameTypes := func(other []string) bool {
		return slices.EqualFunc(key, other, func(a, b string) bool {
			x, y := splitColumnEntry(a), splitColumnEntry(b)
			return x[2] == y[2] && (x[3] == y[3] || !modifierAffectsText(parseNumber(x[2])))
		})
	}
	if p := ts.Fingerprint; len(key) > 0 && !sameTypes(ts.keyColumns()) {
		p.FormerKeys = append(slices.DeleteFunc(slices.Clone(p.FormerKeys), sameTypes), key)
	}
}

// modifierAffectsText reports whether a type's modifier affects the text of its values: the scale of a numeric, or the
// padding of a char(n).
func modifierAffectsText(oid uint32) bool { return forms[oid] == asNumber || oid == bpchar }

// keyColumns returns the entries of Columns that form the key, and those with the given attribute numbers.
func (ts *tableState) keyColumns(more ...string) []string {
	key := append(strings.Fields(ts.Key), more...)
	return slices.DeleteFunc(slices.Clone(ts.Columns), func(c string) bool { return !slices.Contains(key, splitColumnEntry(c)[1]) })
}

// addFormer records that events have a column of the given name, unless the table still has one.
func (ts *tableState) addFormer(name string) {
	if p := ts.Fingerprint; !ts.hasColumn(name) && !slices.Contains(p.Former, name) {
		p.Former = append(slices.Clip(p.Former), name)
	}
}

// changedPartitions returns why a change of the leaf partitions requires a new snapshot, or "".
func (ts *tableState) changedPartitions(now *tableState) string {
	for _, was := range ts.Partitions {
		oid, _, _ := strings.Cut(was, " ")
		if !slices.ContainsFunc(now.Partitions, func(p string) bool { return strings.HasPrefix(p, oid+" ") }) {
			return "had a partition detached or dropped"
		}
		if !slices.Contains(now.Partitions, was) {
			return "has a partition whose rows were replaced"
		}
	}
	for _, p := range now.Partitions {
		oid, _, _ := strings.Cut(p, " ")
		switch {
		case slices.Contains(ts.Partitions, p):
		case strings.HasSuffix(p, " attached"):
			return "had a partition attached"
		case slices.Contains(now.Fingerprint.preloaded, oid):
			return "has a new partition that was attached or truncated"
		}
	}
	return ""
}

// same reports whether the stored state already matches the current one.
func (ts *tableState) same(now *tableState) bool {
	return ts.Published == now.Published && ts.Key == now.Key && ts.Target == now.Target && slices.Equal(ts.Columns, now.Columns) &&
		slices.Equal(ts.Partitions, now.Partitions) && slices.Equal(ts.Excluded, now.Excluded) && ts.Fingerprint.equal(now.Fingerprint)
}

// compare compares the current table states with those in the checkpoint. It returns the checkpoint changes and, as
// determined by changed, the reasons why known tables need a new snapshot. read reports whether a table that is new to
// the source gets a snapshot.
func (p *checkpoint) compare(now map[string]*tableState, read func(name string) bool, changed func(was, now *tableState) string) (changes patch, again []string) {
	changes = patch{}
	for name, m := range now {
		was := p.Tables[name]
		switch {
		case was == nil:
			m.NeedsSnapshot = read(name)
		default:
			reason := changed(was, m)
			m.inherit(was)
			if m.NeedsSnapshot = was.NeedsSnapshot || reason != ""; reason == "" {
				m.ResumeKey = was.ResumeKey
			}
			if reason != "" {
				again = append(again, name+" "+reason)
				m.Fingerprint.Filled, m.Fingerprint.Renamed = nil, nil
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
