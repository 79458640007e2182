package cdcoracle

import (
	"fmt"
	"slices"
	"strings"
)

// This file has the operations that all engines share.

func createTable(g *generator, t *table) string {
	*t = table{name: t.name, id: t.id, secret: t.secret}
	definition := "id int not null, n int"
	if t.secret {
		definition += ", " + secretColumn + " varchar(9) default 'hidden'"
	}
	for range 3 + g.IntN(6) {
		c := g.addColumn(t)
		definition += c.fragment(", " + c.name + " " + c.sql)
	}
	key := choose(g, g.keys)
	t.key = key.feature
	if sql := key.value(g, t); sql != "" {
		definition += ", " + sql
	}
	return choose(g, g.layouts).value(g, t, definition)
}

var commonKeys = []choice[operation]{
	{"integer-key", 10, "", func(*generator, *table) string { return "primary key (id)" }},
	{"composite-key", 6, "", func(g *generator, t *table) string {
		return g.addKeyColumn(t) + oneOf(g, ", primary key (k, id)", ", primary key (id, k)")
	}},
	{"natural-key", 2, "", func(g *generator, t *table) string { return g.addKeyColumn(t) + ", primary key (k)" }},
	{"unique-key", 3, "", func(_ *generator, t *table) string { return "constraint " + t.id + "_key unique (id)" }},
	{"no-key", 5, "", func(*generator, *table) string { return "" }},
}

func insertRows(g *generator, t *table) string {
	rows := make([]string, 1+g.IntN(4))
	for i := range rows {
		rows[i] = fmt.Sprintf("(%d, 0%s)", g.id(), t.list(g.value))
	}
	if t.keyless() && g.IntN(2) == 0 {
		rows = append(rows, rows[0])
	}
	return fmt.Sprintf(g.insert, t.name, "(id, n"+t.list(columnName)+") values "+strings.Join(rows, ", "))
}

// insertMany inserts enough rows for a snapshot to need several queries.
func insertMany(g *generator, t *table) string {
	names, values := "id, n", fmt.Sprintf("i + %d, i", g.IntN(100))
	if k := g.columnWhere(t, func(c *column) bool { return c.key && !c.generated }); k != nil {
		names, values = names+", "+k.name, values+", "+g.value(k)
	}
	return fmt.Sprintf(g.insert, t.name, "("+names+") select "+values+" from "+fmt.Sprintf(g.series, 110+g.IntN(150)))
}

// assignments returns a SET clause that changes n and some of the other columns.
func (g *generator) assignments(t *table) string {
	set := fmt.Sprint(" set n = ", g.IntN(1000))
	for i := range t.columns {
		if c := &t.columns[i]; plain(c) && g.IntN(3) == 0 {
			set += c.fragment(", " + c.name + " = " + g.value(c))
		}
	}
	if t.parent != "" {
		set += fmt.Sprintf(", parent = (select max(id) from %s where id <= %d)", t.parent, g.id())
	}
	return set
}

func updateRows(g *generator, t *table) string {
	if t.appendOnly() {
		return insertRows(g, t)
	}
	return "update " + t.name + g.assignments(t) + g.condition()
}

func deleteRows(g *generator, t *table) string {
	if t.appendOnly() {
		return insertRows(g, t)
	}
	return fmt.Sprintf("delete from %s where id %% 7 = %d", t.name, g.IntN(7))
}

func updateKeys(g *generator, t *table) string {
	if t.appendOnly() {
		return ""
	}
	if k := g.columnWhere(t, func(c *column) bool { return c.key && !c.generated }); k != nil && g.IntN(2) == 0 {
		return fmt.Sprintf("update %s set %s = %s%s", t.name, k.name, g.value(k), g.condition())
	}
	return fmt.Sprintf("update %s set id = id + %d%s", t.name, 1000*(1+g.IntN(500)), g.condition())
}

// transaction writes to several tables, and sometimes rolls back some or all of the writes.
func transaction(g *generator, t *table) string {
	write := func(t *table) string { return oneOf(g, insertRows, insertRows, updateRows, deleteRows)(g, t) + "; " }
	sql := "begin; " + write(t) + write(oneOf(g, g.tables...))
	if g.IntN(3) == 0 {
		sql += "savepoint s; " + write(t) + "rollback to savepoint s; " + write(t)
	}
	return sql + oneOf(g, "commit", "commit", "commit", "rollback")
}

// concurrentTransaction keeps a transaction open while the following steps run.
func concurrentTransaction(g *generator, t *table) string {
	write := func(t *table) string {
		return oneOf(g, insertRows, updateRows, deleteRows)(g, t) + "; " + g.sleep + "; "
	}
	return inBackground + "begin; " + write(t) + write(oneOf(g, g.tables...)) + oneOf(g, "commit", "commit", "commit", "rollback")
}

// changeOneDuplicate returns an operation that updates or deletes one of the equal rows in a table without a key.
// limit is the format of a WHERE clause that selects one row, given the table and a query for the row's id.
func changeOneDuplicate(limit string) operation {
	return func(g *generator, t *table) string {
		if t.key != "no-key" {
			return ""
		}
		id := "(select id from (select id from " + t.name + " group by id, n order by count(*) desc, id limit 1) duplicates)"
		return oneOf(g, "delete from "+t.name, "update "+t.name+g.assignments(t)) + fmt.Sprintf(limit, t.name, id)
	}
}

var commonWrites = []choice[operation]{
	{"insert", 36, "", insertRows},
	{"insert-many", 3, "", insertMany},
	{"update", 22, "", updateRows},
	{"update-key", 7, "", updateKeys},
	{"delete", 10, "", deleteRows},
	{"transaction", 14, "", transaction},
	{"concurrent-transaction", 8, "", concurrentTransaction},
}

// altering turns an operation that returns a clause of ALTER TABLE into one that returns the statement.
func altering(clause operation) operation {
	return func(g *generator, t *table) string {
		if sql := clause(g, t); sql != "" {
			return "alter table " + t.name + " " + sql
		}
		return ""
	}
}

// commented puts a comment before an operation's statement, as migration tools do.
func commented(op operation) operation {
	return func(g *generator, t *table) string {
		if sql := op(g, t); sql != "" {
			return oneOf(g, "--\n-- Migration\n--\n", "/* migration */ ", "-- migration\n") + sql
		}
		return ""
	}
}

func addNullable(g *generator, t *table) string {
	c := g.addColumn(t)
	return "add column " + c.name + " " + c.sql
}

var dropColumn = onColumn(plain, func(_ *generator, t *table, c *column) string {
	name := c.name
	t.columns = slices.DeleteFunc(t.columns, func(c column) bool { return c.name == name })
	return "drop column " + name
})

var renameColumn = onColumn(plain, func(g *generator, _ *table, c *column) string {
	old := c.name
	c.name = g.newColumnName()
	return "rename column " + old + " to " + c.name
})

// swapColumnNames exchanges the names of two columns.
var swapColumnNames = onColumn(plain, func(g *generator, t *table, a *column) string {
	b := g.columnWhere(t, func(c *column) bool { return plain(c) && c != a })
	if b == nil {
		return ""
	}
	a.name, b.name = b.name, a.name
	return fmt.Sprintf("alter table %[1]s rename column %[2]s to swapped; alter table %[1]s rename column %[3]s to %[2]s; "+
		"alter table %[1]s rename column swapped to %[3]s", t.name, a.name, b.name)
})

// recreateColumn replaces a column by an empty one with the same name and type.
var recreateColumn = onColumn(plain, func(g *generator, t *table, c *column) string {
	c.notNull = false
	return "drop column " + c.name + oneOf(g, ", ", "; alter table "+t.name+" ") + "add column " + c.name + " " + c.sql
})

func truncate(_ *generator, t *table) string {
	if t.appendOnly() {
		return ""
	}
	return "truncate table " + t.name
}

// addForeignKey returns an operation that adds a foreign key with one of the given referential actions.
func addForeignKey(referentialActions ...string) operation {
	return func(g *generator, t *table) string {
		parent := g.other(t)
		if parent == nil || parent.key != "integer-key" || t.parent != "" || t.partitioned || parent.partitioned || t.appendOnly() {
			return ""
		}
		t.parent, t.linked, parent.linked = parent.name, true, true
		return fmt.Sprintf("alter table %[1]s add column parent int, add foreign key (parent) references %[2]s (id) %[3]s; "+
			"update %[1]s set parent = (select max(p.id) from %[2]s p where p.id <= %[1]s.id)", t.name, parent.name, oneOf(g, referentialActions...))
	}
}

// recreateTable drops a table and creates a different one with the same name.
func recreateTable(g *generator, t *table) string {
	if t.linked || t.key != "integer-key" {
		return ""
	}
	t.columns, t.partitioned = nil, false
	c := g.addColumn(t)
	return fmt.Sprintf("drop table %[1]s; create table %[1]s (id int primary key, n int, %s %s); %s", t.name, c.name, c.sql, insertRows(g, t))
}

// renameAndBack writes to a table while it has another name.
func renameAndBack(g *generator, t *table) string {
	if t.appendOnly() {
		return ""
	}
	return fmt.Sprintf("alter table %[1]s rename to away; update away set n = %d%s; alter table away rename to %[1]s", t.name, g.IntN(1000), g.condition())
}

// changeKey replaces the primary key by a different one. drop is the clause that drops the primary key.
func changeKey(drop func(*table) string) operation {
	return func(g *generator, t *table) string {
		if t.key != "integer-key" || t.linked || t.partitioned {
			return ""
		}
		t.key = "composite-key"
		t.columns = append(t.columns, column{name: "k", columnType: columnType{sql: "int", values: []string{"1", "2"}}, key: true, notNull: true})
		return "alter table " + t.name + " add column k int not null default 1, " + drop(t) + ", add primary key (k, id)"
	}
}

// addKey returns an operation that gives a key to a table without one. column defines an identity column.
func addKey(column string) operation {
	return altering(func(_ *generator, t *table) string {
		if !t.keyless() {
			return ""
		}
		t.key = "identity-key"
		return "add column " + column
	})
}

// dropKey returns an operation that removes a table's primary key with the given clause.
func dropKey(clause func(*table) string) operation {
	return altering(func(_ *generator, t *table) string {
		if t.key != "integer-key" || t.linked || t.partitioned {
			return ""
		}
		t.key = "no-key"
		return clause(t)
	})
}

// shadowColumns applies a schema change to t, and returns its clause and the columns that are copied from the old table.
func shadowColumns(g *generator, t *table, change operation) (clause string, copied *table) {
	before := slices.Clone(t.columns)
	clause = change(g, t)
	return clause, &table{columns: slices.DeleteFunc(before, func(old column) bool {
		return !slices.ContainsFunc(t.columns, func(c column) bool { return c.name == old.name })
	})}
}

var commonMigrations = []choice[operation]{
	{"add-column", 4, "", altering(addNullable)},
	{"drop-column", 4, "", altering(dropColumn)},
	{"rename-column", 3, "", altering(renameColumn)},
	{"swap-column-names", 2, "", swapColumnNames},
	{"recreate-column", 3, "", altering(recreateColumn)},
	{"truncate", 2, "", truncate},
	{"commented-ddl", 1, "", commented(truncate)},
	{"commented-ddl", 1, "", commented(altering(renameColumn))},
	{"create-index", 1, "", func(g *generator, t *table) string {
		return "create index " + g.newName("i") + " on " + t.name + " (n)"
	}},
	{"foreign-key", 2, "", addForeignKey("")},
	{"cascading-foreign-key", 3, "", addForeignKey("on delete cascade on update cascade", "on delete set null on update set null")},
	{"recreate-table", 2, "", recreateTable},
	{"rename-table-and-back", 1, "", renameAndBack},
}
