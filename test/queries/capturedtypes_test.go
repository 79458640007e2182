//go:build unix

package queries

import (
	"errors"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	mysqlsource "github.com/gesta-db/gesta/internal/source/mysql"
)

// columnType is a row of the matrix.
type columnType struct {
	declaration string
	// values lists SQL constants. The first is spelled as the view has it, and the others are chosen to be misread.
	values []string
	// silent lists the groups of operations that must not warn with the first value.
	silent string
}

func quoted(values ...string) (constants []string) {
	for _, v := range values {
		constants = append(constants, "'"+v+"'")
	}
	return constants
}

const comparisons = "equality order"

var (
	textValues      = quoted("air", "air ", "AIR", "air\t", "10", "")
	integerValues   = []string{"9", "10", "0", "'7'", "101"}
	fractionValues  = []string{"9.5", "0.1", "10", "-2.25", "'9.50'", "2.5"}
	dateValues      = quoted("2026-01-10", "2026-01-10 00:00:00", "2026-03-11 12:00:00", "2026-1-9", "20251231")
	timestampValues = quoted("2026-01-10 09:00:00", "2026-01-10", "2026-01-10T09:00:00", "2025-12-31 23:59:59")
	clockValues     = quoted("09:30:00", "9:30", "10:00:00.50", "24:00:00")
	documentValues  = quoted(`{"a": 5, "b": 1}`, `{"b":1,"a":5}`, `{"a": true}`, `{"a": "x"}`, `{"a": 10}`, `[1]`)
	memberValues    = quoted(`{"a": 5, "n": 1, "s": "1", "r": 1.5}`, `{"a": "5", "n": 2, "s": "2", "r": 1.50}`)
	labelValues     = quoted("small", "large", "medium")
	uuidValues      = quoted("5b30857f-0bfa-11b5-ac0b-5c64e28078d1", "5B30857F-0BFA-11B5-AC0B-5C64E28078D1",
		"0b30857f0bfa11b5ac0bfc64e28078d1", "fb30857f-0bfa-11b5-ac0b-0c64e28078d1")
)

const postgresUserTypes = `
create extension citext;
create collation folded (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create type size as enum ('small', 'medium', 'large');
create type pair as (a int, b int);
create domain code as char(6)`

// postgresSamples has the types whose values or variants matter. The others take those of anyValues that they accept.
var postgresSamples = map[string][]columnType{
	"bool":    {{"bool", []string{"true", "'f'", "'yes'"}, comparisons}},
	"int2":    {{"int2", integerValues, comparisons + " arithmetic"}},
	"int4":    {{"int4", integerValues, comparisons + " arithmetic fraction"}},
	"int8":    {{"int8", integerValues, comparisons + " arithmetic fraction"}},
	"numeric": {{"numeric(8,2)", fractionValues, comparisons + " arithmetic"}},
	"float4":  {{"float4", fractionValues, comparisons}},
	"float8":  {{"float8", fractionValues, comparisons + " arithmetic"}},
	"text":    {{"text", textValues, comparisons + " text"}, {"text collate folded", textValues, ""}},
	"varchar": {{"varchar(9)", textValues, comparisons + " text"}},
	"bpchar": {
		{"char(6)", textValues, comparisons}, {"char(9)", textValues, comparisons}, {"bpchar", textValues, comparisons},
		{"char(6) collate folded", textValues, ""},
	},
	"code":        {{"code", textValues, comparisons}},
	"name":        {{"name", textValues, comparisons}},
	"citext":      {{"citext", textValues, ""}},
	"size":        {{"size", labelValues, "equality"}},
	"date":        {{"date", dateValues, comparisons + " date"}},
	"time":        {{"time", clockValues, comparisons}},
	"timestamp":   {{"timestamp", slices.Concat(timestampValues, quoted("2026-01-10 09:00:00+02")), comparisons + " date"}},
	"timestamptz": {{"timestamptz", slices.Concat(timestampValues, quoted("2026-01-10 11:00:00+02")), comparisons + " date"}},
	"interval":    {{"interval", quoted("1 day", "24 hours", "10 days", "9 days"), ""}},
	"uuid":        {{"uuid", uuidValues, comparisons}},
	"bytea":       {{"bytea", quoted(`\x6869`, "hi", `\x00FF`, ""), comparisons}},
	"json":        {{"json", documentValues, "member"}},
	"jsonb":       {{"jsonb", documentValues, "member"}, {"jsonb", memberValues, "member"}},
}

var anyValues = quoted("9", "10", "1", "0", "(1,2)", "(10,2)", "[1,5)", "[10,11]", "empty", "{}", "((0,0),(1,1))", "<(1,2),3>",
	"10.0.0.1", "9.0.0.1", "08:00:2b:01:02:03", "12:00+02", "11:00+00", "9/1", "10/1", "10:20:", "postgres=r/postgres")

// postgresTypes returns the types in the server's catalog, all of which the source captures, and an array of each.
func (c *capture) postgresTypes(include func(name string) bool) (all []columnType) {
	c.exec(postgresUserTypes)
	names := must(c.answer(`select typname from pg_type where typname not like '\_%' and
		(typnamespace = 'public'::regnamespace or typnamespace = 'pg_catalog'::regnamespace and typtype not in ('c', 'p'))
		order by 1`))(c.t)
	for name := range strings.SplitSeq(names, ";") {
		if !include(name) {
			continue
		}
		variants := postgresSamples[name]
		if variants == nil {
			variants = c.withAnyValues(`"` + name + `"`)
		}
		all = append(all, variants...)
		if len(variants) > 0 && include(name+"[]") {
			all = append(all, arrayOf(variants[0]))
		}
	}
	return all
}

// withAnyValues returns a type with the values that it accepts, or nothing if only the server can create its values.
func (c *capture) withAnyValues(name string) []columnType {
	const featureNotSupported = "0A000"
	t := columnType{declaration: name}
	for _, v := range anyValues {
		_, err := c.upstream.Exec("select " + v + "::" + name)
		if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Code == featureNotSupported && t.values == nil {
			return nil
		}
		if err == nil && len(t.values) < 3 {
			t.values = append(t.values, v)
		}
	}
	if t.values == nil {
		c.t.Fatalf("the type %s has no values; add one to anyValues", name)
	}
	return []columnType{t}
}

func arrayOf(element columnType) columnType {
	t := columnType{declaration: element.declaration + "[]"}
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "'", "")
	for _, v := range element.values {
		t.values = append(t.values, `'{"`+escape.Replace(v)+`"}'`)
	}
	return t
}

// mysqlTypes returns the variants of the types that the source lists.
func (c *capture) mysqlTypes(include func(name string) bool) (all []columnType) {
	lacking := map[string][]string{"mysql": {"uuid", "inet4", "inet6"}, "mariadb": {"vector"}}[c.engine]
	for _, name := range mysqlsource.TypeNames() {
		variants := c.mysqlVariants(name)
		if variants == nil {
			c.t.Errorf("the type %s has no values; add it to mysqlVariants", name)
		}
		if include(name) && !slices.Contains(lacking, name) {
			all = append(all, variants...)
		}
	}
	return all
}

var shapes = map[string]string{
	"geometry": "point(1 2)", "point": "point(1 2)", "linestring": "linestring(0 0, 1 2)",
	"polygon": "polygon((0 0, 1 2, 2 0, 0 0))", "multipoint": "multipoint(1 2)",
	"multilinestring": "multilinestring((0 0, 1 2))", "multipolygon": "multipolygon(((0 0, 1 2, 2 0, 0 0)))",
	"geometrycollection": "geometrycollection(point(1 2))",
}

var mysqlSamples = map[string][]columnType{
	"bit": {{"bit(8)", []string{"9", "10", "65"}, comparisons}},
	"decimal": {
		{"decimal(8,2)", fractionValues, comparisons + " arithmetic"},
		{"decimal(8,2) zerofill", fractionValues[:3], comparisons + " arithmetic"},
	},
	"float":     {{"float", fractionValues, comparisons}},
	"double":    {{"double", fractionValues, comparisons + " arithmetic"}},
	"year":      {{"year", []string{"2026", "26", "'1999'", "0"}, comparisons}},
	"date":      {{"date", dateValues, comparisons + " date"}},
	"datetime":  {{"datetime(3)", timestampValues, comparisons + " date"}},
	"timestamp": {{"timestamp null", timestampValues, comparisons + " date"}},
	"time":      {{"time(2)", slices.Concat(clockValues, quoted("-01:00:00", "100:00:00")), ""}},
	"json":      {{"json", documentValues, "member"}, {"json", memberValues, "member"}},
	"uuid":      {{"uuid", uuidValues, "equality"}},
	"inet4":     {{"inet4", quoted("10.0.0.1", "9.0.0.1"), ""}},
	"inet6":     {{"inet6", quoted("::1", "0::1", "10::", "9::"), ""}},
	"vector":    {{"vector(1)", []string{"x'0000803f'", "x'00000040'"}, ""}},
}

func (c *capture) mysqlVariants(name string) []columnType {
	noPad := map[string]string{"mysql": "utf8mb4_0900_bin", "mariadb": "utf8mb4_nopad_bin"}[c.engine]
	collated := func(declaration string, values []string, silent string) []columnType {
		return []columnType{
			{declaration, values, ""},
			{declaration + " collate utf8mb4_bin", values, silent},
			{declaration + " collate " + noPad, values, silent},
		}
	}
	texts := quoted("air", "air ", "AIR", "a r", "10", "")
	bytes := []string{"x'6869'", "'hi'", "x'00ff'", "x'68'"}
	switch {
	case shapes[name] != "":
		return []columnType{{name, []string{"st_geomfromtext('" + shapes[name] + "')"}, ""}}
	case strings.HasSuffix(name, "int"):
		return []columnType{
			{name, integerValues, comparisons + " arithmetic fraction"},
			{name + " unsigned", integerValues, comparisons + " arithmetic"},
			{name + "(4) zerofill", integerValues, comparisons + " arithmetic"},
		}
	case strings.HasSuffix(name, "char"):
		return collated(name+"(6)", texts, comparisons+" text")
	case name == "text": // the source describes this enum as text
		enum := columnType{"enum('why?', 'air')", quoted("why?", "AIR"), ""}
		return append(collated(name, texts, "equality text"), enum)
	case strings.HasSuffix(name, "text"):
		return collated(name, texts, comparisons+" text")
	case strings.HasSuffix(name, "binary"):
		return []columnType{{name + "(2)", bytes, comparisons}}
	case strings.HasSuffix(name, "blob"):
		return []columnType{{name, bytes, comparisons}}
	case name == "enum", name == "set":
		return collated(name+"('small', 'medium', 'large')", slices.Concat(labelValues, []string{"2", "'small '"}), "equality")
	}
	return mysqlSamples[name]
}
