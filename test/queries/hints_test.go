package queries

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestPostgresSyntaxHasHints(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		for expression, want := range map[string]string{
			"type ilike 'a%'": "like", "type NOT ILIKE ?": "like", "e.type ilike /* */ lower(key)": "like",
			"recorded > now() - interval '7 days'": "datetime", "recorded + interval '1' day": "datetime",
			"recorded + interval '1 month'": "'+1 month', 'floor'",
			"date_trunc('month', recorded)": "start of month", "extract(year from recorded)": "strftime",
			"revision::numeric": "cast", "(revision + 1) :: text": "cast", "'1'::int": "cast",
			"recorded > date '2026-01-01'": "'2026-03-01'", "recorded at time zone 'UTC'": "at_zone",
			"date_part('year', recorded)": "strftime", "to_char(recorded, 'YYYY')": "strftime",
			"greatest(1, 2)": "max", "array_agg(key)": "json_group_array", "key = any(tags)": "json_each",
			"substring(key from 1 for 2)": "substr", "substring(e.key from 2)": "substr", "tags[1] = 'a'": "->>",
			"(select distinct on (key) key)": "row_number", "tags = array['a']": "json_array",

			"'a ilike b::c' = = 1": "", "revison": "", "interval + 1": "", `"ilike"`: "",
		} {
			for _, statement := range []string{"select " + expression + " from events e", "select 1 from events e where " + expression} {
				message := f.fail(client.CodeInvalid, client.Query{SQL: statement}).Message
				_, hint, _ := strings.Cut(strings.TrimSuffix(message, " instead"), "; write ")
				if !strings.Contains(hint, want) || (hint == "") != (want == "") {
					t.Errorf("%s: got %q, want a hint with %q", statement, message, want)
				} else if hint != "" { // its alternatives are joined by "or", so it is an expression
					f.query("select " + hint + " from (select '2026' as x)")
				}
			}
		}
		f.want("2026-02-28 00:00:00", "select datetime('2026-01-31', '+1 month', 'floor')")
		f.want("5", "select interval '1 day' from (select 5 as interval)")
	})
}

func TestParenthesizedOperandsHaveHint(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		for statement, want := range map[string]bool{
			"(select 1 limit 1) union select 2":         true,
			"select 1 union all (select 2)":             true,
			"select * from ((select 1) union select 2)": true,
			"select count(*) union selec 2":             false,
		} {
			message := f.fail(client.CodeInvalid, client.Query{SQL: statement}).Message
			if strings.Contains(message, "write select * from (") != want {
				t.Errorf("%s: got %q, want a hint: %t", statement, message, want)
			}
		}
	})
}
