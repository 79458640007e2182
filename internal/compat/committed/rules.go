package committed

import (
	"cmp"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/compat/committed/document"
)

// checkVariables returns an error if a document refers to a variable that is not set.
func checkVariables(d *document.Document, env document.Lookup) error {
	for _, t := range d.Templates {
		if _, err := t.Expand(env); err != nil {
			return err
		}
	}
	return nil
}

// checkReferences returns an error if a document refers to a type, database or variable that does not exist.
func checkReferences(c *catalog, d *document.Document, env document.Lookup) error {
	if err := checkVariables(d, env); err != nil {
		return err
	}
	missing := func(kind document.Kind, field, id string) error {
		return document.FieldError(field, "is %.80q, but there is no %s with that ID; post the %[2]s first", id, kind)
	}
	if d.Ingestable != nil {
		for _, t := range d.Ingestable.Topics {
			if !c.get(document.KindType, t.Rows.Topic).exists() {
				return missing(document.KindType, t.Prefix+"topic", t.Rows.Topic)
			}
		}
	}
	delivery := d.Delivery()
	if delivery == nil {
		return nil
	}
	switch typ := c.get(document.KindType, delivery.Topic); {
	case !typ.exists():
		return missing(document.KindType, delivery.TopicField, delivery.Topic)
	case d.Table != nil && !c.get(document.KindDatabase, d.Table.Database).exists():
		return missing(document.KindDatabase, "sql.db", d.Table.Database)
	}
	return nil
}

// dependents returns the ingestables and syncables that refer to a type or database.
func dependents(c *catalog, of entry) []entry {
	return slices.DeleteFunc(slices.Concat(c.list(document.KindIngestable), c.list(document.KindSyncable)), func(e entry) bool {
		switch d := e.current(); {
		case of.kind == document.KindDatabase:
			return d.Table == nil || d.Table.Database != of.id
		case of.kind != document.KindType:
			return true
		case d.Ingestable != nil:
			return !slices.ContainsFunc(d.Ingestable.Topics, func(t document.IngestTopic) bool { return t.Rows.Topic == of.id })
		default:
			return !slices.Contains(d.Delivery().Topics, of.id)
		}
	})
}

// nextNumber returns the version number that a document gets. A type keeps its number unless its definition changes.
func nextNumber(e entry, d *document.Document) (int, error) {
	if !e.exists() {
		return 1, nil
	}
	was := e.current()
	if d.Type == nil {
		return was.Number + 1, nil
	}
	if d.IsSameVersion(was.Document) {
		return was.Number, nil
	}
	if !d.Type.Migration {
		return 0, document.FieldError("migration", "is missing; a change of type.name, type.schema or type.validate needs [migration] with none = true or a transform")
	}
	return was.Number + 1, nil
}

// checkChange returns an error if a document conflicts with the data that its current version has produced, or with
// another document.
func checkChange(c *catalog, e entry, d *document.Document, env document.Lookup) error {
	if d.Ingestable != nil {
		if err := cmp.Or(checkSoleProducer(c, e.id, d.Ingestable), checkReplicationNames(c, e.id, d.Ingestable, env)); err != nil {
			return err
		}
	}
	if !e.exists() {
		return nil
	}
	switch was := e.current(); e.kind {
	case document.KindDatabase:
		if users := dependents(c, e); len(users) > 0 && !sameDatabase(was.Database, d.Database, env) {
			return newProblem(http.StatusConflict, "database_in_use_requires_syncable_teardown",
				"sql.connectionString names another database, but syncable %.80s uses the current one; delete its syncables first", users[0].id)
		}
	case document.KindIngestable:
		return checkIngestableChange(was.Ingestable, d.Ingestable, env)
	case document.KindSyncable:
		return checkSyncableChange(was.Document, d)
	}
	return nil
}

func sameDatabase(a, b *document.Database, env document.Lookup) bool {
	serverA, nameA := a.Location(env)
	serverB, nameB := b.Location(env)
	return a.Dialect == b.Dialect && serverA == serverB && nameA == nameB
}

func mustRecreate(code, what string) error {
	return newProblem(http.StatusConflict, code, "%s; delete the document and post it again", what)
}

func checkSyncableChange(was, now *document.Document) error {
	switch a, b := was.Table, now.Table; {
	case !slices.Equal(was.Delivery().Topics, now.Delivery().Topics):
		return mustRecreate("config_identity_change_requires_rebuild", "the topics in "+now.Delivery().TopicField+" cannot change")
	case (a == nil) != (b == nil), isProjection(was) != isProjection(now):
		return mustRecreate("config_identity_change_requires_rebuild", "syncable.type cannot change")
	case a == nil:
	case a.Database != b.Database || a.Name != b.Name:
		return mustRecreate("config_identity_change_requires_rebuild", map[bool]string{false: "sql.db and sql.table", true: "db and table"}[isProjection(now)]+" cannot change")
	case isProjection(now) && !a.SameSchema(b):
		return mustRecreate("schema_change_requires_rebuild", "columns, primaryKey, aggregates, lookups and the columns that use lookups cannot change")
	case !a.SameSchema(b):
		return mustRecreate("schema_change_requires_rebuild", "the columns in sql.mappings, sql.primaryKey, sql.keyColumn and sql.indexes cannot change")
	}
	return nil
}

func checkIngestableChange(was, now *document.Ingestable, env document.Lookup) error {
	const sourceChanged = "ingestable_source_change_requires_recreate"
	if !sameDatabase(&was.Database, &now.Database, env) {
		return mustRecreate(sourceChanged, "the host and database in sql.connectionString cannot change")
	}
	if was.Slot != now.Slot || was.Publication != now.Publication {
		return mustRecreate(sourceChanged, "sql.postgres.slot_name and sql.postgres.publication cannot change")
	}
	for _, old := range was.Topics {
		i := slices.IndexFunc(now.Topics, func(t document.IngestTopic) bool { return t.Rows.Topic == old.Rows.Topic })
		if i < 0 {
			return mustRecreate(sourceChanged, old.Prefix+"topic cannot be changed or removed")
		}
		switch t := now.Topics[i]; {
		case !slices.Equal(old.Rows.Key, t.Rows.Key):
			return mustRecreate("ingestable_primary_key_change_requires_recreate", t.Prefix+"primaryKey cannot change")
		case slices.ContainsFunc(old.Rows.Tables, func(table string) bool { return !slices.Contains(t.Rows.Tables, table) }):
			return mustRecreate("ingestable_table_removal_requires_recreate", "a table cannot be removed from "+t.Prefix+"tables")
		}
	}
	return nil
}

// checkSoleUser returns an error if another syncable fills the table of a syncable, or an ingestable captures it, so
// that emptying or dropping it would destroy their rows.
func checkSoleUser(c *catalog, e entry, env document.Lookup, remedy string) error {
	return checkUnshared(c, e, e.current().Table.Names(), env, remedy)
}

// checkUnshared is checkSoleUser for some of a syncable's tables.
func checkUnshared(c *catalog, e entry, tables []string, env document.Lookup, remedy string) error {
	ofSyncable := func(t *document.Table, name string) tableLocation {
		return locateTable(c.get(document.KindDatabase, t.Database).current().Database, name, env)
	}
	for _, other := range slices.Concat(c.list(document.KindIngestable), c.list(document.KindSyncable)) {
		var used []tableLocation
		switch d := other.current(); {
		case d.Table != nil && other.id != e.id:
			for _, name := range d.Table.Names() {
				used = append(used, ofSyncable(d.Table, name))
			}
		case d.Ingestable != nil:
			for _, topic := range d.Ingestable.Topics {
				for _, name := range topic.Rows.Tables {
					used = append(used, locateTable(&d.Ingestable.Database, name, env))
				}
			}
		}
		for _, name := range tables {
			if slices.ContainsFunc(used, ofSyncable(e.current().Table, name).mayEqual) {
				return newProblem(http.StatusConflict, "table_in_use", "%s %.80s also uses table %.80s; %s", other.kind, other.id, name, remedy)
			}
		}
	}
	return nil
}

// tableLocation identifies a table, as far as the documents show. schema is empty if it is unknown.
type tableLocation struct{ server, database, schema, name string }

func locateTable(db *document.Database, name string, env document.Lookup) (l tableLocation) {
	l.server, l.database = db.Location(env)
	if host, port, _ := net.SplitHostPort(l.server); net.ParseIP(host).IsLoopback() {
		l.server = "localhost:" + port
	}
	first, second, qualified := strings.Cut(name, ".")
	switch {
	case !qualified:
		l.name = name
	case db.Dialect == document.MySQL:
		l.database, l.name = first, second
	default:
		l.schema, l.name = first, second
	}
	return l
}

// mayEqual reports whether two locations can be the same table. It ignores case, as some servers do.
func (l tableLocation) mayEqual(other tableLocation) bool {
	return l.server == other.server && strings.EqualFold(l.database, other.database) && strings.EqualFold(l.name, other.name) &&
		(l.schema == "" || other.schema == "" || strings.EqualFold(l.schema, other.schema))
}

// checkSoleProducer returns an error if an ingestable would start to write to a type that another one writes to.
func checkSoleProducer(c *catalog, id string, in *document.Ingestable) error {
	for _, t := range in.Topics {
		producers := slices.DeleteFunc(dependents(c, c.get(document.KindType, t.Rows.Topic)), func(e entry) bool { return e.kind != document.KindIngestable })
		if len(producers) > 0 && !slices.ContainsFunc(producers, func(e entry) bool { return e.id == id }) {
			return document.FieldError(t.Prefix+"topic", "is %.80q, which ingestable %.80s already writes to; a topic has one ingestable", t.Rows.Topic, producers[0].id)
		}
	}
	return nil
}

// checkReplicationNames returns an error if another ingestable uses the same slot or publication, as happens when both
// use the default names.
func checkReplicationNames(c *catalog, id string, in *document.Ingestable, env document.Lookup) error {
	server, _ := in.Location(env)
	for _, e := range c.list(document.KindIngestable) {
		other := e.current().Ingestable
		otherServer, _ := other.Location(env)
		switch {
		case e.id == id || in.Dialect != document.Postgres || otherServer != server:
		case other.Slot == in.Slot:
			return document.FieldError("sql.postgres.slot_name", "is %.80q, which ingestable %.80s already uses; choose another name", in.Slot, e.id)
		case other.Publication == in.Publication && sameDatabase(&other.Database, &in.Database, env):
			return document.FieldError("sql.postgres.publication", "is %.80q, which ingestable %.80s already uses; choose another name", in.Publication, e.id)
		}
	}
	return nil
}
