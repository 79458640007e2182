package postgres

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// fingerprint holds the catalog details that reveal a migration which leaves a table's columns looking the same. Many
// are row versions (xmin) or OIDs, which also change if a setting is changed and then restored between two checks.
//
// It is stored with a merge patch, so no member is ever omitted.
type fingerprint struct {
	// File is the table's file node, which changes when the table is rewritten or truncated.
	File string `json:"file"`
	// Toast is the OID of the table's TOAST table, or 0. ALTER TABLE replaces it in a rewrite, whereas TRUNCATE,
	// VACUUM FULL and CLUSTER keep it.
	Toast string `json:"toast"`
	// Attributes is the number of columns, including dropped ones. Versions is a digest of their catalog row versions.
	Attributes int    `json:"attributes"`
	Versions   string `json:"versions"`
	// KeyOrder lists the key columns in index order.
	KeyOrder rowKey `json:"key_order"`
	// Generated lists the attribute numbers of the generated columns.
	Generated []string `json:"generated"`
	// Attached is a digest of the catalog rows that link attached partitions, at any level, to their parents.
	Attached string `json:"attached"`
	// Publication is the version of the publication's options and of the table's membership through its schema.
	Publication string `json:"publication"`
	// Types has an entry for each enum or composite type that the columns use: its OID, the number of its members and
	// their digest.
	Types []string `json:"types"`
	// Former lists the names of earlier columns, whose values are still in the log.
	Former []string `json:"former"`
	// FormerKeys lists the table's earlier keys, each as entries of tableState.Columns.
	FormerKeys [][]string `json:"former_keys"`
	// Filled lists the attribute numbers of the columns that were added with a default and without a snapshot. Renamed has
	// the number and the old name for each rename without a snapshot.
	Filled  []string `json:"filled"`
	Renamed []string `json:"renamed"`
	// Unkeyed reports that the table has a key, but had none earlier.
	Unkeyed bool `json:"unkeyed"`
	// Added is a WAL position at which all current columns existed.
	Added LSN `json:"added"`

	// The remaining fields are set only in a fingerprint that was read from the catalog.

	labels    map[string][]string // the labels of each enum, oldest first, by type OID
	members   map[string][]string // the same, and the layout of each composite type as its only member
	preloaded []string            // OIDs of the leaf partitions whose rows may not all have been streamed
	included  []string            // attribute numbers of the key index's INCLUDE columns, except generated ones
	missing   []string            // attribute numbers of the columns that have a missingValue
	defined   []tabledef.Column   // the columns of the table's latest definition

	definitionsSuffice func() bool // see source.Environment
}

// lacksInitial reports whether a column has been defined without an initial value.
func (p *fingerprint) lacksInitial(attnum string) bool {
	return slices.ContainsFunc(p.defined, func(c tabledef.Column) bool { return strconv.Itoa(c.Number) == attnum && c.Initial == "" })
}

// fingerprintColumns selects the fingerprint of table t in schema n, its type members, its preloaded partitions,
// the INCLUDE columns of its key and the columns with a missing value. The parameters are those of tableStatesSQL.
//
// ATTACH PARTITION updates all of the partition's pg_attribute rows in the command that writes its pg_inherits row.
// CREATE TABLE ... PARTITION OF writes them in an earlier command of the same transaction.
const fingerprintColumns = `(select json_build_object('file', t.relfilenode::text, 'toast', t.reltoastrelid::text,
		'attributes', t.relnatts, 'added', pg_current_wal_insert_lsn(),
		'versions', string_agg(a.xmin::text, ' ' order by a.attnum),
		'generated', json_agg(a.attnum::text order by a.attnum) filter (where a.attgenerated <> '' and not a.attisdropped),
		'attached', (select string_agg(i.inhrelid || ' ' || i.xmin::text, ' ' order by i.inhrelid)
			from pg_partition_tree(t.oid) l join pg_inherits i on i.inhrelid = l.relid join pg_type y on y.typrelid = l.relid
			where t.relkind = 'p' and l.level > 0 and not i.xmin = y.xmin),
		'publication', (select max(concat_ws(' ', p.xmin, (select string_agg(d.objid || ' ' || s.xmin::text, ' ')
				from pg_depend d join pg_depend s on s.classid = 'pg_class'::regclass and s.objid = t.oid
					and s.refclassid = 'pg_namespace'::regclass
				where r.oid is null and d.refclassid = 'pg_publication'::regclass and d.refobjid = p.oid
				and n.oid = (select max(e.refobjid) filter (where e.refclassid = 'pg_namespace'::regclass) from pg_depend e
					where (e.classid, e.objid) = (d.classid, d.objid)))))
			from ` + publicationEntry + `))
		from pg_attribute a where a.attrelid = t.oid and a.attnum > 0),
	(with recursive used(oid) as (
			select a.atttypid from pg_attribute a where a.attrelid = t.oid and a.attnum > 0 and a.atttypid >= 16384
			union select part.oid from used join pg_type y on y.oid = used.oid, lateral (
				values (y.typbasetype), (y.typelem)
				union all select g.rngsubtype from pg_range g where y.oid in (g.rngtypid, g.rngmultitypid)
				union all select a.atttypid from pg_attribute a where a.attrelid = y.typrelid and a.attnum > 0) part(oid)
			where part.oid >= 16384)
		select json_build_object(
			'labels', json_object_agg(y.oid, (select json_agg(e.enumlabel order by e.oid) from pg_enum e where e.enumtypid = y.oid))
				filter (where y.typtype = 'e'),
			'layouts', json_object_agg(y.oid, (select json_build_array(string_agg(a.attnum || ' ' || a.atttypid, ' ' order by a.attnum))
				from pg_attribute a where a.attrelid = y.typrelid and a.attnum > 0)) filter (where y.typtype = 'c'))
		from used join pg_type y on y.oid = used.oid),
	(select coalesce(json_agg(c.oid::text), '[]')
		from pg_partition_tree(t.oid) l join pg_class c on c.oid = l.relid join pg_inherits i on i.inhrelid = c.oid
		where t.relkind = 'p' and l.isleaf and (c.relfilenode <> c.oid or exists(
			select from pg_partition_ancestors(c.oid) up join pg_inherits j on j.inhrelid = up.relid
			where j.xmin = i.xmin and not exists(select from pg_attribute a where a.attrelid = j.inhrelid and a.attnum > 0
				and not a.attisdropped and a.xmin = j.xmin and a.cmin::text::bigint < j.cmin::text::bigint)))),
	(select coalesce(json_agg(a.attnum::text), '[]')
		from pg_index i join pg_attribute a on a.attrelid = t.oid and a.attnum = any(i.indkey[i.indnkeyatts:])
		where i.indrelid = t.oid and a.attgenerated = '' and a.attnum <> all(i.indkey[:i.indnkeyatts - 1])
		and case t.relreplident when 'i' then i.indisreplident else i.indisprimary end),
	(select coalesce(json_agg(a.attnum::text), '[]') from pg_attribute a
		where a.attrelid = t.oid and a.attnum > 0 and not a.attisdropped and ` + missingValue + ` is not null)`

// readFingerprint decodes the values of fingerprintColumns.
func readFingerprint(values []string) (*fingerprint, error) {
	p := &fingerprint{}
	var types struct{ Labels, Layouts map[string][]string }
	for i, into := range []any{p, &types, &p.preloaded, &p.included, &p.missing} {
		if err := json.Unmarshal([]byte(values[i]), into); err != nil {
			return nil, err
		}
	}
	p.labels, p.members = types.Labels, map[string][]string{}
	maps.Copy(p.members, types.Labels)
	maps.Copy(p.members, types.Layouts)
	p.Versions, p.Attached = digest(p.Versions), digest(p.Attached)
	for _, oid := range slices.Sorted(maps.Keys(p.members)) {
		p.Types = append(p.Types, typeEntry(oid, p.members[oid]))
	}
	return p, nil
}

func digest(texts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(texts, "\x00")))
	return hex.EncodeToString(sum[:8])
}

// typeEntry returns an entry of fingerprint.Types.
func typeEntry(oid string, members []string) string {
	return oid + " " + strconv.Itoa(len(members)) + " " + digest(members...)
}

// changed returns why existing rows may differ from their events, or "". listed reports whether the publication lists
// the table by name.
func (p *fingerprint) changed(now *fingerprint, listed bool) string {
	switch {
	case p.File != now.File && !p.sameRows(now, listed):
		return "was rewritten"
	case p.Attached != now.Attached:
		return "had a partition attached or detached"
	}
	for _, entry := range p.Types {
		fields := strings.Fields(entry)
		members, used := now.members[fields[0]]
		// A new enum label changes no value, so only the members that existed before are compared.
		if used && typeEntry(fields[0], members[:min(int(parseNumber(fields[1])), len(members))]) != entry {
			return "uses an enum or composite type that was altered"
		}
	}
	return ""
}

// sameRows reports whether a new file is known to come from VACUUM FULL or the like, or from a TRUNCATE, which is
// streamed. The other causes are ALTER COLUMN, which updates the column's catalog row, and SET UNLOGGED, which
// PostgreSQL rejects for a table that a publication lists.
func (p *fingerprint) sameRows(now *fingerprint, listed bool) bool {
	return p.Toast != "0" && p.Toast == now.Toast || listed && p.Versions == now.Versions
}

// equal reports whether two fingerprints have the same stored form. Either may be nil.
func (p *fingerprint) equal(other *fingerprint) bool {
	return slices.Equal(patch{"": p}.Bytes(), patch{"": other}.Bytes())
}
