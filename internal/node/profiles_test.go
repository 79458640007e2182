package node

import (
	"bytes"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/pprof/profile"
)

// The admin listener supports the paths and parameters of net/http/pprof.
func TestProfiles(t *testing.T) {
	c := testConfig(t, t.TempDir())
	c.Admin = "127.0.0.1:0"
	n := start(t, c)
	defer http.DefaultClient.CloseIdleConnections()
	const zipped = "\x1f\x8b"
	for path, want := range map[string]string{
		"":                       "full goroutine stack dump",
		"heap":                   zipped,
		"heap?debug=1&gc=1":      "heap profile",
		"goroutine?debug=2":      "goroutine ",
		"heap?seconds=0.01":      zipped,
		"heap?seconds=1&debug=1": "incompatible",
		"profile?seconds=0.01":   zipped,
		"trace?seconds=0.01":     "go 1.",
		"cmdline":                "test",
		"symbol":                 "num_symbols: 1",
		"nothing":                "Unknown profile",
	} {
		if status, body := httpGet(t, "http://"+n.AdminAddr()+"/debug/pprof/"+path, ""); !strings.Contains(body, want) {
			t.Errorf("%s: %d %.80q", path, status, body)
		}
	}
}

// A delta contains only the samples that were added between two profiles.
func TestProfileDelta(t *testing.T) {
	encode := func(count int64) []byte {
		at := &profile.Location{ID: 1, Address: 1}
		p := profile.Profile{
			SampleType: []*profile.ValueType{{Type: "objects", Unit: "count"}},
			PeriodType: &profile.ValueType{Type: "objects", Unit: "count"},
			Location:   []*profile.Location{at},
			Sample:     []*profile.Sample{{Location: []*profile.Location{at}, Value: []int64{count}}},
		}
		var b bytes.Buffer
		if err := p.Write(&b); err != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}
	encoded, err := profileDelta(encode(2), encode(5), time.Second)
	if err != nil {
		t.Fatal(err)
	}
	delta, err := profile.ParseData(encoded)
	if err != nil {
		t.Fatal(err)
	}
	if len(delta.Sample) != 1 || delta.Sample[0].Value[0] != 3 || delta.DurationNanos != int64(time.Second) {
		t.Errorf("want one sample of 3 over one second, got:\n%s", delta)
	}
}
