package display

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
)

func TestNumbers(t *testing.T) {
	for n, want := range map[uint64]string{0: "0", 999: "999", 1000: "1,000", 1234567: "1,234,567"} {
		if got := Thousands(n); got != want {
			t.Errorf("thousands(%d) = %s", n, got)
		}
	}
	for n, want := range map[uint64]string{0: "0 B", 1023: "1023 B", 1536: "1.5 KiB", 64 << 20: "64.0 MiB", 3 << 40: "3.0 TiB"} {
		if got := BytesText(n); got != want {
			t.Errorf("bytesText(%d) = %s", n, got)
		}
	}
	for d, want := range map[time.Duration]string{0: "0:00", 61 * time.Second: "1:01", 2*time.Hour + 3*time.Second: "2:00:03"} {
		if got := ClockTime(d); got != want {
			t.Errorf("clockTime(%s) = %s", d, got)
		}
	}
	if got := Count(1, "event") + ", " + Count(2000, "event"); got != "1 event, 2,000 events" {
		t.Errorf("count: %s", got)
	}
}

func TestDataTextIsOneLine(t *testing.T) {
	for _, e := range []eventwire.Event{
		{Data: []byte("{\n  \"a\": 1\n}")},
		{ContentType: "text/json", Data: []byte("\ufeff{\"a\":1}\r\n")},
		{ContentType: "application/json", Data: []byte("\xff\xfe{\x00\"\x00a\x00\"\x00:\x001\x00}\x00")},
	} {
		if got := DataText(&e); got != `{"a":1}` {
			t.Errorf("%q as %q: %q", e.Data, e.ContentType, got)
		}
	}
}

func TestShellWord(t *testing.T) {
	for given, want := range map[string]string{"orders/42": "orders/42", "a b": "'a b'", "it's": `'it'\''s'`, "": "''", "$x": "'$x'"} {
		if got := usertext.ShellWord(given); got != want {
			t.Errorf("%q is %s, want %s", given, got, want)
		}
	}
}

func TestFlagWordJoinsDashedValue(t *testing.T) {
	for value, want := range map[string]string{"a": "--id a", "-a": "--id=-a", "-a b": "'--id=-a b'"} {
		if got := FlagWord("--id", value); got != want {
			t.Errorf("%q: %s, want %s", value, got, want)
		}
	}
}
