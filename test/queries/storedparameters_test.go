package queries

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"math/big"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

type (
	namedLevel   int
	pointerLevel int
	labeledLevel int
	verbatimJSON struct{ text string }
	namedBytes   []byte
)

func (l namedLevel) MarshalJSON() ([]byte, error)    { return fmt.Appendf(nil, `"level %d"`, l), nil }
func (l *pointerLevel) MarshalJSON() ([]byte, error) { return namedLevel(*l).MarshalJSON() }
func (l labeledLevel) MarshalJSON() ([]byte, error)  { return json.Marshal(int(l)) }
func (l labeledLevel) MarshalText() ([]byte, error)  { return []byte("label"), nil }
func (v verbatimJSON) MarshalJSON() ([]byte, error)  { return []byte(v.text), nil }

func TestParametersMatchTheirStoredJSON(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startTeams(t)
		for i, c := range []struct {
			value  any
			column string
			// unconverted is what a client without Start sends, as in release 0.5. It is empty if that needs no warning.
			unconverted string
		}{
			{namedLevel(2), "text", "2"},
			{new(pointerLevel(2)), "text", "2"},
			{labeledLevel(2), "integer", "label"},
			{verbatimJSON{`"a<b"`}, "text", `"a\u003cb"`},
			{verbatimJSON{`"2026-03-01T09:00:00+01:00"`}, "timestamp", `"2026-03-01T09:00:00+01:00"`},
			{verbatimJSON{"true"}, "boolean", "true"},
			{verbatimJSON{"null"}, "text", "null"},
			{verbatimJSON{"9007199254740993"}, "integer", "9007199254740993"},
			{verbatimJSON{"12.10"}, "decimal", "12.10"},
			{verbatimJSON{"0.12345678901234567890"}, "decimal", "0.12345678901234567890"},
			{verbatimJSON{`{"a":1}`}, "json", ""},
			{namedBytes("a"), "text", `"YQ=="`},
			{float32(0.1), "real", "0.10000000149011612"},
			{new(new(float32(0.1))), "real", "0.10000000149011612"},
			{float32(2), "real", ""},
			{(*namedLevel)(nil), "text", ""},
			{big.NewInt(7), "decimal", ""},
			{netip.IPv6Loopback(), "text", ""},
			{time.Unix(1, 0), "timestamp", ""},
			{json.RawMessage(`"a"`), "json", ""},
		} {
			name := fmt.Sprint("case", i)
			f.put(name, "a", string(must(json.Marshal(map[string]any{"x": c.value}))(t)))
			f.apply(fmt.Sprintf("{kind: view, name: %s, topic: %[1]s, columns: {x: {value: data.x, type: %s}}}", name, c.column))
			f.want("1", "select count(*) from "+name+" where x is ?", c.value)

			var log strings.Builder
			logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
			plain := must(client.New(client.Options{Addrs: []string{f.node.Addr()}, Dial: testkit.Dialer(t), Logger: logger}))(t)
			sql, want, wantWarnings := "select count(*) from "+name+" where x is ?", "1", 0
			if c.unconverted != "" {
				sql, want, wantWarnings = "select ?", c.unconverted, 1
			}
			for range 2 {
				result := must(plain.Query(t.Context(), client.Query{SQL: sql, Params: []any{c.value}}))(t)
				if got := format(result.Rows); got != want {
					t.Errorf("%#v without Start: %s returned %s, want %s", c.value, sql, got, want)
				}
			}
			check(t, plain.Close())
			if strings.Count(log.String(), "parameter_encoding") != wantWarnings {
				t.Errorf("%#v without Start: got the log %q, want %d warnings", c.value, log.String(), wantWarnings)
			}
		}
	})
}
