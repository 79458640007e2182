package cdcoracle

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const (
	mysqlIdentity = "serial_key bigint auto_increment primary key"
	mysqlView     = "through" // the only view that scripts create
)

var mysqlDialect = &dialect{
	quote:  "`",
	insert: "insert ignore into %s %s",
	series: "(with recursive s (i) as (select 1 union all select i + 1 from s where i < %d) select i from s) series",
	sleep:  "do sleep(0.05)",
	types:  mysqlTypes,
	keys: append(slices.Clone(commonKeys), []choice[operation]{
		{"identity-key", 2, "", func(*generator, *table) string { return mysqlIdentity }},
		{"generated-key", 1, "mysql", func(*generator, *table) string { return "doubled int as (id * 2) stored primary key" }},
		{"invisible-key", 1, "mysql", func(*generator, *table) string {
			return "my_row_id bigint unsigned auto_increment invisible primary key"
		}},
		{"prefix-key", 1, "", func(g *generator, t *table) string {
			t.columns = append(t.columns, column{name: "k", columnType: columnType{sql: "text", values: g.storable(mysqlStrings)}, key: true, notNull: true})
			return "k text not null, primary key (k(4), id)"
		}},
	}...),
	layouts: []choice[func(*generator, *table, string) string]{
		{"plain-table", 8, "", createMySQLTable},
		{"partitioned-table", 3, "", func(g *generator, t *table, definition string) string {
			if t.partitioned = t.keyHasID(); !t.partitioned {
				return createMySQLTable(g, t, definition)
			}
			return createMySQLTable(g, t, definition) + " partition by range (id) (partition low values less than (15), partition high values less than maxvalue)"
		}},
	},
	writes:     append(slices.Clone(commonWrites), mysqlWrites...),
	migrations: append(slices.Clone(commonMigrations), mysqlMigrations...),
}

var mysqlStrings = []string{"''", `'say "hi"'`, `'a/b%2F\\c'`, "'名前 😀 é'", "'Ünï € Жя'", `'line\n\0\t'`, "'pad  '", "'42'"}

// inCharsets returns a type in each of the character sets, in the format of family.
func inCharsets(sql, charsets string) string {
	return sql + " character set " + strings.ReplaceAll(charsets, " ", "|"+sql+" character set ")
}

var mysqlTypes = slices.Concat(
	family("integer", "", "tinyint|smallint|mediumint|int|bigint|boolean", true, "0", "-7", "100", "-9223372036854775808", "9223372036854775807"),
	family("integer", "", "tinyint unsigned|smallint unsigned|mediumint unsigned|int unsigned|bigint unsigned|int(5) zerofill", true, "0", "200", "18446744073709551615"),
	family("decimal", "", "decimal(40,10)|decimal(5,2)|decimal(10,0)|decimal(65,30)|decimal(6,2) zerofill", true,
		"-0.5", "0", "12.345", "123456789012345678901234567890.000000001"),
	family("float", "", "float|double|float(7,2)", false, "0.1", "16777217", "1e20", "-1e-7", "0", "1.2345678901234567"),
	family("bit", "", "bit(1)|bit(9)|bit(64)", true, "0", "1", "257", "18446744073709551615"),
	family("year", "", "year", true, "2026", "1901", "0"),
	family("text", "", "char(9)|varchar(20)|varchar(300)|char(100)|varchar(20) collate utf8mb4_bin", true, mysqlStrings...),
	// ALTER TABLE cuts a value to the 255 bytes of tinytext even within a character, and a source refuses the invalid text.
	family("long-text", "", "tinytext|text|mediumtext|longtext", false, append(slices.Clone(mysqlStrings), "concat('x', repeat('é', 5000))")...),
	family("single-byte-charset", "", inCharsets("varchar(20)", "latin1 latin2 ascii cp1251 koi8r greek"), true, mysqlStrings...),
	family("unicode-charset", "", inCharsets("varchar(20)", "utf8mb3 ucs2 utf16 utf16le")+"|"+inCharsets("char(9)", "utf32 utf16"), true, mysqlStrings...),
	family("asian-charset", "", inCharsets("varchar(20)", "sjis cp932 ujis gbk big5 euckr"), true, mysqlStrings...),
	family("binary", "", "binary(4)|varbinary(9)", true, "x'01020000'", "x'00ff5c27'", "''", "x'2f20'"),
	family("blob", "", "tinyblob|blob|mediumblob|longblob", false, "x'00ff5c27'", "''", "repeat(x'fe', 5000)"),
	family("enum", "", "enum('a','b','c')|enum('c','b','a')|enum('a','b','c','d')|enum('b','é','it''s') character set latin1", true, "'a'", "'b'", "'c'", "'é'", "'it''s'"),
	family("set", "", "set('a','b','c')|set('c','a')|set('a','b','c','d','e','f','g','h','ж')", true, "'a,c'", "''", "'b'", "'a,ж'"),
	family("ambiguous-set", "", "set('a','e','é')", true, "'a,e'", "'é'", "6"),
	family("date", "", "date", true, "'2026-01-31'", "'9999-12-31'", "'0000-00-00'", "'2024-00-15'"),
	family("datetime", "", "datetime|datetime(3)|datetime(6)", true, "'2026-01-31 12:00:00.5'", "'1000-01-01 00:00:00.000001'", "'0000-00-00 00:00:00'"),
	family("timestamp", "", "timestamp|timestamp(2)|timestamp(6)", true, "'2026-01-31 12:00:00.25'", "'1970-01-01 00:00:01'", "'2038-01-19 03:14:07'", "'0000-00-00 00:00:00'"),
	family("time", "", "time|time(1)|time(4)|time(6)", true, "'-838:59:59'", "'12:00:00.123456'", "'-00:00:00.5'", "'00:00:00'"),
	family("json", "", "json", false, `'{"b": 1.0, "a": [1, null, "x\\"y"]}'`, "'null'", `'"é😀"'`, "'[]'", "'[18446744073709551615, -1.5, true]'"),
	family("geometry", "", "point|geometry", false, "point(1, 2)", "point(-0.5, 1e20)"),
	family("vector", "mysql", "vector(2)|vector(3)", false, "x'0000803f00000040'", "x'000000000000c0bf'"),
	family("uuid", "mariadb", "uuid", true, "'5b30857f-0bfa-48b5-ac0b-5c64e28078d1'", "'5b30857f-0bfa-11b5-ac0b-5c64e2807800'"),
	family("inet6", "mariadb", "inet6", true, "'2001:db8::1'", "'::ffff:10.0.0.1'", "'::'"),
	family("inet4", "mariadb", "inet4", true, "'10.0.0.1'", "'192.168.0.0'"),
)

func createMySQLTable(_ *generator, t *table, definition string) string {
	return "create table " + t.name + " (" + definition + ")"
}

// definition returns the column's definition for ADD COLUMN and MODIFY.
func (c *column) definition() string {
	if c.notNull {
		return c.name + " " + c.sql + " not null"
	}
	return c.name + " " + c.sql
}

var needsExpression = regexp.MustCompile(`text|blob|json|point|geometry|vector`)

// mysqlDefault returns a DEFAULT clause. Some types accept only an expression.
func mysqlDefault(g *generator, c *column) string {
	value := oneOf(g, c.values...)
	if needsExpression.MatchString(c.sql) {
		value = "(" + value + ")"
	}
	return " default " + value
}

func addMySQLDefault(g *generator, t *table) string {
	c := g.addColumn(t)
	return "add column " + c.definition() + mysqlDefault(g, c) + oneOf(g, "", " first", " after id")
}

// hasImplicitDefault reports whether a NOT NULL column without a default gets a valid value.
func (g *generator) hasImplicitDefault(c *column) bool {
	return !slices.Contains([]string{"json", "geometry", "vector"}, c.family) && !g.avoidsZeroDates(c.columnType)
}

// avoidsZeroDates reports whether values must not be coerced to a type, because the result can be a zero date.
func (g *generator) avoidsZeroDates(c columnType) bool {
	return g.portable && slices.Contains([]string{"date", "datetime", "timestamp"}, c.family)
}

// retypeMySQL returns an operation that converts a column to a type for which convertible returns true.
func retypeMySQL(convertible func(from, to columnType) bool) operation {
	return onColumn(plain, func(g *generator, _ *table, c *column) string {
		c.columnType = g.typeWhere(func(to columnType) bool {
			return convertible(c.columnType, to) && (to.family == c.family || !g.avoidsZeroDates(to))
		})
		return "modify " + c.definition()
	})
}

// reinterprets reports whether a conversion takes arbitrary bytes as text, which may be invalid in its character set.
func reinterprets(from, to columnType) bool {
	return slices.Contains([]string{"binary", "blob", "bit", "geometry", "vector"}, from.family) &&
		strings.Contains(to.sql, "char")
}

var retypeInFamily = retypeMySQL(func(from, to columnType) bool { return from.family == to.family })

// shadowChange returns the schema change of an online migration, the statements that create the altered shadow table,
// and the statement that copies the rows into it. create is empty if the table cannot be swapped.
func shadowChange(g *generator, t *table, shadow string) (copied *table, create, copyRows string) {
	if t.linked || !t.keyHasID() {
		return nil, "", ""
	}
	rebuild := func(*generator, *table) string { return "engine = InnoDB" }
	clause, copied := shadowColumns(g, t, oneOf(g, addNullable, addMySQLDefault, dropColumn, retypeInFamily, rebuild))
	if clause == "" {
		return nil, "", ""
	}
	return copied, fmt.Sprintf("drop table if exists %[1]s; create table %[1]s like %[2]s; alter table %[1]s %[3]s; ", shadow, t.name, clause),
		fmt.Sprintf("insert ignore into %[1]s (id, n%[3]s) select id, n%[3]s from %[2]s lock in share mode; ", shadow, t.name, copied.list(columnName))
}

// ptOnlineSchemaChange keeps the shadow table current with triggers, as pt-online-schema-change does.
func ptOnlineSchemaChange(g *generator, t *table) string {
	before, shadow := *t, "_"+t.id+"_new"
	before.columns = slices.Clone(t.columns)
	copied, sql, copyRows := shadowChange(g, t, shadow)
	if sql == "" {
		return ""
	}
	replace := fmt.Sprintf("replace into %s (id, n%s) values (new.id, new.n%s)", shadow, copied.list(columnName),
		copied.list(func(c *column) string { return "new." + c.name }))
	remove := "delete ignore from " + shadow + " where id <=> old.id" + map[string]string{"composite-key": " and k <=> old.k"}[t.key]
	for _, trigger := range [][2]string{{"delete", remove}, {"update", replace}, {"insert", replace}} {
		sql += fmt.Sprintf("create trigger pt_osc_shop_%[4]s_%.3[2]s after %[2]s on %[1]s for each row %[3]s; ", t.name, trigger[0], trigger[1], t.id)
	}
	return sql + insertRows(g, &before) + "; " + copyRows + updateRows(g, &before) + "; " +
		fmt.Sprintf("rename table %[1]s to _%[3]s_old, %[2]s to %[1]s; drop table _%[3]s_old", t.name, shadow, t.id)
}

// ghost repeats concurrent writes on the shadow table and swaps it in, as gh-ost does.
func ghost(g *generator, t *table) string {
	shadow := "_" + t.id + "_gho"
	_, sql, copyRows := shadowChange(g, t, shadow)
	if sql == "" {
		return ""
	}
	return sql + copyRows + fmt.Sprintf("update %[1]s set n = %[3]d%[4]s; update %[2]s set n = %[3]d%[4]s; "+
		"rename /* gh-ost */ table `shop`.%[1]s to `shop`.`_%[5]s_del`, `shop`.`%[2]s` to `shop`.%[1]s; drop table _%[5]s_del",
		t.name, shadow, g.IntN(1000), g.condition(), t.id)
}

// swapInOtherRows returns an operation that replaces a table by one with different rows. name is that table's temporary
// name, in which $t stands for the replaced table.
func swapInOtherRows(name string) operation {
	return func(g *generator, t *table) string {
		if t.linked {
			return ""
		}
		other := *t
		other.name = strings.ReplaceAll(name, "$t", t.id)
		return fmt.Sprintf("drop table if exists %[2]s; create table %[2]s like %[1]s; %[3]s; rename table %[1]s to retired, %[2]s to %[1]s; drop table retired",
			t.name, other.name, insertRows(g, &other))
	}
}

// withSetting returns an operation that runs in a session with a different setting.
func withSetting(setting string, op operation) operation {
	return func(g *generator, t *table) string { return "set session " + setting + "; " + op(g, t) }
}

const statementLogging = "binlog_format = 'STATEMENT'"

var mysqlWrites = []choice[operation]{
	{"change-one-duplicate", 20, "", changeOneDuplicate(" where id = %[2]s limit 1")},
	{"upsert", 4, "", func(g *generator, t *table) string {
		return fmt.Sprint(insertRows(g, t), " on duplicate key update n = ", g.IntN(1000))
	}},
	{"replace", 3, "", func(g *generator, t *table) string {
		return strings.Replace(insertRows(g, t), "insert ignore", "replace", 1)
	}},
	{"xa", 2, "", func(g *generator, t *table) string {
		return fmt.Sprintf("xa start '%[1]s'; %[2]s; xa end '%[1]s'; xa prepare '%[1]s'; xa %[3]s '%[1]s'", g.newName("xa"), updateRows(g, t), oneOf(g, "commit", "rollback"))
	}},
	{"partial-row-image", 2, "", withSetting("binlog_row_image = 'MINIMAL'", updateRows)},
	{"compressed-transaction", 2, "mysql", withSetting("binlog_transaction_compression = on", transaction)},
}

var mysqlMigrations = []choice[operation]{
	{"add-column-with-default", 4, "", altering(addMySQLDefault)},
	{"add-column-and-drop-default", 3, "", func(g *generator, t *table) string {
		return altering(addMySQLDefault)(g, t) + "; alter table " + t.name + " alter " + t.columns[len(t.columns)-1].name + " drop default"
	}},
	{"add-not-null-column", 2, "", altering(func(g *generator, t *table) string {
		c := g.addColumn(t)
		c.notNull = g.hasImplicitDefault(c)
		return "add column " + c.definition()
	})},
	{"add-invisible-column", 1, "", altering(func(g *generator, _ *table) string {
		return "add column " + g.newColumnName() + " int default 5 invisible"
	})},
	{"add-generated-column", 2, "", altering(func(g *generator, t *table) string {
		c := column{name: g.newColumnName(), columnType: columnType{sql: oneOf(g, "stored", "virtual")}, generated: true}
		t.columns = append(t.columns, c)
		return "add column " + c.name + " bigint as (id + n) " + c.sql
	})},
	{"change-expression", 4, "", altering(onColumn(func(c *column) bool { return c.generated }, func(g *generator, _ *table, c *column) string {
		return fmt.Sprintf("modify %s bigint as (id + %d) %s", c.name, g.IntN(100), c.sql)
	}))},
	{"set-default", 2, "", altering(onColumn(plain, func(g *generator, _ *table, c *column) string { return "alter " + c.name + " set" + mysqlDefault(g, c) }))},
	{"set-not-null", 2, "", altering(onColumn(plain, func(g *generator, _ *table, c *column) string {
		if !g.hasImplicitDefault(c) {
			return ""
		}
		c.notNull = true
		return "modify " + c.definition()
	}))},
	{"move-column", 2, "", altering(onColumn(plain, func(g *generator, _ *table, c *column) string {
		return "modify " + c.definition() + oneOf(g, " first", " after id", " after n")
	}))},
	{"retype", 5, "", altering(retypeInFamily)},
	{"retype-across-families", 3, "", altering(retypeMySQL(func(from, to columnType) bool { return to.key && !reinterprets(from, to) }))},
	{"retype-bytes-to-text", 1, "", altering(retypeMySQL(func(from, to columnType) bool { return reinterprets(from, to) || from.sql == to.sql }))},
	{"retype-and-back", 2, "", onColumn(plain, func(g *generator, t *table, c *column) string {
		narrow := *c
		return altering(retypeInFamily)(g, &table{name: t.name, columns: []column{narrow}}) + "; alter table " + t.name + " modify " + c.definition()
	})},
	{"rewrite-key", 1, "", altering(func(*generator, *table) string { return "modify id bigint not null" })},
	{"convert-charset", 2, "", altering(func(g *generator, t *table) string {
		if !t.keyHasID() || t.key == "composite-key" { // converting a key column changes the key
			return ""
		}
		return "convert to character set " + oneOf(g, "latin1", "utf8mb4", "utf8mb3")
	})},
	{"rewrite-table", 2, "", func(g *generator, t *table) string {
		return oneOf(g, "optimize table "+t.name, "alter table "+t.name+" force")
	}},
	{"alter-ignore", 2, "mariadb", func(g *generator, t *table) string {
		return fmt.Sprintf("alter ignore table %[1]s add unique %[2]s (n); alter table %[1]s drop index %[2]s", t.name, g.newName("i"))
	}},
	{"long-unique-index", 2, "mariadb", altering(func(g *generator, _ *table) string { return "add column " + g.newColumnName() + " text unique" })},
	{"compressed-column", 1, "mariadb", altering(func(g *generator, _ *table) string {
		return "add column " + g.newColumnName() + " varchar(300) compressed default 'text'"
	})},
	{"functional-index", 1, "mysql", altering(func(*generator, *table) string { return "add index ((id + n))" })},
	{"change-key", 1, "", changeKey(func(*table) string { return "drop primary key" })},
	{"add-key", 3, "", addKey(mysqlIdentity)},
	{"drop-key", 1, "", dropKey(func(*table) string { return "drop primary key" })},
	{"pt-online-schema-change", 4, "", ptOnlineSchemaChange},
	{"gh-ost", 4, "", ghost},
	{"swap-table", 1, "", swapInOtherRows("staging")},
	{"swap-fake-shadow-table", 1, "", swapInOtherRows("_$t_new")},
	{"truncate-partition", 4, "", onPartitions("alter table $t truncate partition low")},
	{"replace-partition", 4, "", onPartitions("alter table $t drop partition low; " +
		"alter table $t reorganize partition high into (partition low values less than (15), partition high values less than maxvalue)")},
	{"exchange-partition", 4, "", onPartitions("drop table if exists exchanged; create table exchanged like $t; alter table exchanged remove partitioning; " +
		"alter table $t exchange partition low with table exchanged")},
	{"trigger", 3, "", func(g *generator, t *table) string {
		event, body := "before update", "set new.n = old.n + 1"
		if other := g.other(t); other != nil {
			event, body = "after insert", "update "+other.name+" set n = n + 1 where id % 5 = new.id % 5 and id <= 30"
			other.linked = true
		}
		t.linked = true
		return fmt.Sprintf("create trigger %s %s on %s for each row %s", g.newName("trigger"), event, t.name, body)
	}},
	{"statement-logging", 2, "", withSetting(statementLogging, updateRows)},
	{"statement-through-view", 1, "", withSetting(statementLogging, func(g *generator, t *table) string {
		return fmt.Sprintf("create or replace view %[1]s as select id, n from %s; update %[1]s set n = %[3]d%s", mysqlView, t.name, g.IntN(1000), g.condition())
	})},
	{"statement-through-trigger", 1, "", withSetting(statementLogging, func(g *generator, t *table) string {
		return fmt.Sprintf("create table %[1]s (id int primary key); create trigger %[1]s after insert on %[1]s for each row update %[2]s set n = new.id%[3]s; "+
			"insert into %[1]s values (%[4]d)", g.newName("uncaptured"), t.name, g.condition(), g.IntN(1000))
	})},
	{"autocommit-off", 1, "", func(*generator, *table) string { return "set global autocommit = 0" }},
}
