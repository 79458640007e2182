package eventcmd

import (
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// Every field of a retention policy is shown.
func TestRetentionText(t *testing.T) {
	for rule, want := range map[string]string{
		`"newest"`: "newest",
		`{"age":"30d","bytes":"1GiB","events":1000}`:       "age 30d, bytes 1GiB, events 1000",
		`{"state":"order/3","after":"1h","states":2}`:      "state order/3, after 1h, states 2",
		`{"state":"order/3","something":"newer"}`:          "state order/3",
		`{"state":{"of":"a newer version of the server"}}`: `{"state":{"of":"a newer version of the server"}}`,
	} {
		if got := retentionText(&client.TopicRetention{Rule: []byte(rule)}); got != want {
			t.Errorf("%s: %s", rule, got)
		}
	}
}

// The size and age are labeled as the shard's, and a clock jump is shown with its consequence.
func TestShardRetentionText(t *testing.T) {
	at := time.Date(2026, 5, 6, 7, 8, 9, 0, time.Local)
	s := client.ShardRetention{Shard: 1, Bytes: 3 << 20, Oldest: at, Waits: "limit not reached"}
	if got, want := shardRetentionText(&s), "log size "+display.BytesText(3<<20)+", oldest event "+display.TimeText(at)+"; further deletion is waiting: limit not reached"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	s.ClockJumped = at
	s.ClockTrusted = at.Add(8 * time.Hour)
	if got := shardRetentionText(&s); !strings.Contains(got, "the jump until "+display.TimeText(s.ClockTrusted)) {
		t.Error(got)
	}
}
