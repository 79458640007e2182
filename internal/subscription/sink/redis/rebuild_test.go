package redis

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

var replacement = subscription.Replacement{Live: "live", Rebuilt: "new", Lanes: 1}

func shadowSink(t testing.TB, url, mapping, id string) *Sink {
	s := open(t, url, mapping)
	s.Shadow(id)
	return s
}

// TestRebuild changes the format of more keys than one SCAN returns. The prefix looks like a pattern.
func TestRebuild(t *testing.T) {
	s := start(t, nil)
	s.do("ACL SETUSER u on >pw " + documentedACL)
	s.do("HSET order:other a 1")
	s.do("HSET gesta:rebuild:earlier:order:[o]*1 a 1") // left by a failover
	s.do("HSET gesta:rebuild:running:order:other a 1") // of another subscription
	const mapping = `"prefix": "order:[o]*", "columns": "data"`
	url := "redis://u:pw@" + s.Addr
	sink, shadow := open(t, url, mapping), shadowSink(t, url, mapping+`, "format": "json"`, "new")
	_, err := sink.Rebuildable(t.Context())
	must(t, err)
	live, rebuilt := worker(t, sink, "live"), worker(t, shadow, "new")
	var before, after []event
	want := contents{"order:other": {"a": "1"}, "gesta:rebuild:running:order:other": {"a": "1"}}
	for i := range 2 * scanCount {
		before, after = append(before, event{"Set", fmt.Sprint(i), `{"old": 1}`}), append(after, event{"Set", fmt.Sprint(2 * i), `{"new": "x"}`})
		want[fmt.Sprint("order:[o]*", 2*i)] = map[string]string{"new": `"x"`}
	}
	live.Advance(before...)
	if done, err := shadow.Replace(t.Context(), replacement); done || err != nil {
		t.Fatalf("before the rebuild has started: %t, %v", done, err)
	}
	rebuilt.Advance(after...)
	for range 2 {
		if done, err := shadow.Replace(t.Context(), replacement); !done || err != nil {
			t.Fatalf("%t, %v", done, err)
		}
	}
	wantConflict(t, live.Try(before[1]))
	wantConflict(t, rebuilt.Try(before[1]))
	rebuilt.Reload()
	wantConflict(t, rebuilt.Try(before[1]))
	s.expect(want)

	s.do("ACL SETUSER u -copy")
	_, err = sink.Rebuildable(t.Context())
	wantError(t, err, "may not run COPY")
}

func TestRebuildLagsAndIsAbandoned(t *testing.T) {
	s := start(t, nil)
	shadow := shadowSink(t, s.url, orders, "new")
	live, rebuilt := worker(t, open(t, s.url, orders), "live"), worker(t, shadow, "new")
	live.Offset = subscription.MaxSwitchLag + 1
	live.Advance(event{"Set", "a", `{"total": 1}`})
	rebuilt.Advance(event{"Set", "a", `{"total": 2}`})
	if done, err := shadow.Replace(t.Context(), replacement); done || err != nil {
		t.Fatalf("%t, %v", done, err)
	}
	s.do("SET " + lockKey("live") + " locked")
	sqlsinktest.WantFailure(t, live.Try(event{"Gone", "a", `{}`}), subscription.FaultTransient, "")
	s.do("DEL " + lockKey("live"))

	must(t, shadow.Abandon(t.Context(), "new"))
	wantConflict(t, rebuilt.Try(event{"Set", "b", `{"total": 2}`}))
	live.Write(event{"Set", "b", `{"total": 3}`})
	s.expect(contents{"order:a": {"total": "1"}, "order:b": {"total": "3"}})
}
