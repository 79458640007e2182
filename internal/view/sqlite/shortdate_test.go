package sqlite

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

// openQueryConn returns a sandboxed connection, which has the short path for dates.
func openQueryConn(t testing.TB, setup string) *Conn {
	t.Helper()
	c, err := OpenSandbox(Memory, Limits{ValueBytes: 1 << 20, TextWork: 1 << 20, MemoryReserve: 1 << 30})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	column(t, c, setup)
	return c
}

// randomTime returns a stored timestamp, text that resembles one, or another value.
func randomTime(random *rand.Rand) any {
	field := func(limit int) int {
		return oneOf(random, random.IntN(limit), random.IntN(limit), limit-1, random.IntN(limit+2))
	}
	text := fmt.Sprintf("%04d-%02d-%02dT%02d:%02d:%02d.%09dZ",
		oneOf(random, random.IntN(10000), 100*random.IntN(100), 0, 2024, 9999),
		field(13), oneOf(random, field(32), 28+random.IntN(4)),
		field(24), field(60), field(60), oneOf(random, 0, random.IntN(1e9), 999_499_999, 999_500_000, 999_999_999))
	switch i := random.IntN(len(text)); random.IntN(10) {
	case 0:
		return text[:i] + oneOf(random, " ", "/", ":", "z", "0", "+", "\x00") + text[i+1:]
	case 1:
		return oneOf[any](random, nil, 2461000, 2461000.5, []byte(text), text[:i], text+" ", text[:24]+"+05:30")
	}
	return text
}

func randomFormat(random *rand.Rand) any {
	var format string
	for range random.IntN(6) {
		format += oneOf(random, "%Y", "%m", "%d", "%H", "%M", "%S", "-", "é", "Y")
	}
	if random.IntN(5) > 0 {
		return format
	}
	return oneOf[any](random, nil, 7, []byte(format), format+"%", strings.Repeat(format, 20),
		format+oneOf(random, "%%", "%f", "%j", "%s", "%y", "%!", "\x00")+format)
}

func TestShortDatesEqualSQLites(t *testing.T) {
	sandboxed := openQueryConn(t, "")
	plain := openMemory(t, "")
	random := rand.New(rand.NewPCG(5, 6))
	const calls = 10_000
	short := 0
	for range calls {
		format, value := randomFormat(random), randomTime(random)
		const sql = "select json_array(strftime(?1, ?2), date(?2), date(?2, '+1 day'), strftime(?1, ?2, 'start of month'))"
		if got, want := column(t, sandboxed, sql, format, value), column(t, plain, sql, format, value); got != want {
			t.Fatalf("%#v with the format %#v: got %s, want %s", value, format, got, want)
		}
		if _, ok := formatStored(nil, fmt.Sprint(format), fmt.Sprint(value)); ok {
			short++
		}
	}
	if short < calls/4 {
		t.Errorf("%d of %d calls can take the short path, want at least a quarter", short, calls)
	}
}

func TestShortDatesKeepPlansAndAuthorization(t *testing.T) {
	c := openQueryConn(t, "create table t(at, day); create index by_day on t(day); create index by_date on t(date(at))")
	column(t, c, "insert into t(at) values (?)", time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC))
	for condition, index := range map[string]string{
		"date(at) = '2026-03-01'":     "by_date",
		"day = strftime('%Y', 'now')": "by_day",
	} {
		var plan string
		err := c.Query("explain query plan select * from t where "+condition, func(s *Stmt) error {
			plan += s.Column(3).Text()
			return nil
		})
		if err != nil || !strings.Contains(plan, "SEARCH t USING INDEX "+index) {
			t.Errorf("%s: got the plan %q and the error %v, want a search of %s", condition, plan, err, index)
		}
	}
	if err := c.Exec("insert into t(at) values ('now')"); !errors.Is(err, ErrStatement) {
		t.Errorf("indexing date('now'): got %v, want an invalid statement", err)
	}

	var called []string
	c.Authorize(func(a Access) error {
		called = append(called, a.Function)
		return nil
	})
	column(t, c, "select DATE(?1), StrfTime('%Y', ?1)", time.Now())
	if got := strings.Join(called, " "); got != "date strftime" {
		t.Errorf("the authorizer saw %q, want date and strftime", got)
	}
}
