package queries

import (
	"encoding/json"
	"fmt"
	"math/big"
	"reflect"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// levelCode is stored as "level 2", and has the value "2".
type levelCode string

func (c *levelCode) UnmarshalJSON(data []byte) error {
	_, err := fmt.Sscanf(string(data), `"level %1s"`, c)
	return err
}

// receivedJSON records the argument of UnmarshalJSON.
type receivedJSON struct{ text string }

func (r *receivedJSON) UnmarshalJSON(data []byte) error {
	r.text = string(data)
	return nil
}

func TestCellsReachUnmarshalJSON(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startTeams(t)
		for _, c := range []struct {
			cell string
			want any
		}{
			{"'level 2'", []levelCode{"2"}},
			{"'level 2'", []struct{ X *levelCode }{{new(levelCode("2"))}}},
			{"json_quote('level 2')", []levelCode{"2"}},
			{"null", []*levelCode{nil}},
			{"'12'", []receivedJSON{{`"12"`}}},
			{"'null'", []receivedJSON{{`"null"`}}},
			{"'R&D'", []receivedJSON{{`"R&D"`}}},
			{"12", []receivedJSON{{"12"}}},
			{"cast('1.5' as decimal)", []receivedJSON{{"1.5"}}},
			{"json_object('a', 1)", []receivedJSON{{`{"a":1}`}}},
			{"'[1]'", []json.RawMessage{[]byte("[1]")}},
			{"'12'", []*big.Int{big.NewInt(12)}},
			{"'1970-01-01T00:00:01Z'", []time.Time{time.Unix(1, 0).UTC()}},
		} {
			query := client.Query{SQL: "select " + c.cell + " as x"}
			results := []*client.QueryResult{must(f.Query(t.Context(), query))(t)}
			for batch, err := range f.QueryBatches(t.Context(), query) {
				check(t, err)
				results = append(results, batch)
			}
			for _, result := range results {
				got := reflect.New(reflect.TypeOf(c.want))
				if err := result.Decode(got.Interface()); err != nil || !reflect.DeepEqual(got.Elem().Interface(), c.want) {
					t.Errorf("%s: got %#v and the error %v, want %#v", c.cell, got.Elem(), err, c.want)
				}
			}
		}

		var codes []levelCode
		invalid := client.Query{SQL: "select 'other'"}
		if err := must(f.Query(t.Context(), invalid))(t).Decode(&codes); err == nil {
			t.Errorf("got %q, want the error of UnmarshalJSON", codes)
		}
		plain := must(client.New(client.Options{Addrs: []string{f.node.Addr()}, Dial: testkit.Dialer(t)}))(t)
		check(t, must(plain.Query(t.Context(), invalid))(t).Decode(&codes))
		if codes[0] != "other" {
			t.Errorf("without Start: got %q, want the unconverted text, as in release 0.5", codes)
		}
		check(t, plain.Close())
	})
}
