package resource

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

func TestRetentionPolicy(t *testing.T) {
	for text, want := range map[string]string{
		"{age: 30d, bytes: 10GiB, events: 1000000}": `{"age":"30d","bytes":"10GiB","events":1000000}`,
		"newest":                           `"newest"`,
		"{newest: true}":                   `"newest"`,
		"{newest: true, after: 0s}":        `{"newest":true,"after":"0s"}`,
		"{state: shop/order/3, after: 1d}": `{"state":"shop/order/3","after":"1d"}`,
		"{age: 1ms}":                       "keep.age is 1ms; it must be at least 1m, for example 30d",
		"{bytes: 1KiB}":                    "keep.bytes is 1KiB; it must be at least 1MiB",
		"{events: 0}":                      "keep.events is 0; it must be 1 or more",
		"{}":                               "has no limit; set age, bytes, events, newest or state",
		"{age: 30 days}":                   `keep.age is "30 days", which is not a valid duration; use 30d`,
		"{age: 30D}":                       "use 30d",
		"{age: 2 weeks}":                   "use 14d",
		"{age: 1y}":                        "use 365d",
		"{age: 30}":                        "use 30s, 5m, 12h or 7d",
		"{age: 0.5 years}":                 "use 30s, 5m, 12h or 7d",
		"{age: 500 years}":                 "use 30s, 5m, 12h or 7d",
		"{age: 500000d}":                   "the maximum is 65535d",
		"{bytes: 10 GB}":                   `keep.bytes is "10 GB", which is not a valid size; use 10GiB`,
		"{bytes: 512m}":                    "use 512MiB",
		"{bytes: 0GB}":                     "use 512MiB or 10GiB",
		"{bytes: 1e6}":                     "use 512MiB or 10GiB",
		"{events: 1e6}":                    "it must be an integer; use 1000000",
		`{events: "1,000,000"}`:            "it must be an integer; use 1000000",
		"{events: 1.5}":                    "it must be an integer",
		"{after: 1d}":                      "has no limit",
		"{age: 1d, after: 1d}":             "keep.after requires newest or state",
		"{state: order}":                   `is "order"; it must be a snapshot type and version, for example order/3`,
		"{state: order/03}":                "for example order/3",
		"{state: order/0, states: 5}":      `{"state":"order/0","states":5}`,
		"{age: 1d, states: 5}":             "keep.states requires state",
		"{state: /3}":                      "for example order/3",
		"{state: order/3, newest: true}":   "remove newest",
		"forever":                          `is "forever"; it must be newest, or a mapping with age, bytes, events, expire_entities, newest, state, states, after`,
		"30d":                              `is "30d"; it must be newest, or a mapping with age`,
		"{days: 30}":                       "keep.days is not a known field",
	} {
		found, err := Read(File{Text: []byte("kind: topic\nname: beats\nkeep: " + text + "\n")})
		if err != nil {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v", text, err)
			}
			continue
		}
		if got := string(found[0].Spec); got != `{"keep":`+want+`}` {
			t.Errorf("%s: %s", text, got)
		}
	}
	var k RetentionPolicy
	if err := json.Unmarshal([]byte(`{"state":"shop/order/3"}`), &k); err != nil {
		t.Fatal(err)
	}
	if name, version := k.StateType(); name != "shop/order" || version != 3 || k.CompactionDelay() != 7*24*time.Hour {
		t.Errorf("%s %d after %s", name, version, k.CompactionDelay())
	}
}

// TestGracePeriod applies a series of policies. A stricter one takes effect an hour after it is applied, and the
// previously effective one applies until then.
func TestGracePeriod(t *testing.T) {
	begin := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	var r *Resource
	declare := func(minute int, keep string, now bool) *RetentionState {
		spec := `{}`
		if keep != "" {
			spec = `{"keep":` + keep + `}`
		}
		next := Resource{Kind: KindTopic, Versions: []Version{{Spec: []byte(spec)}}}
		if r != nil {
			next.Retention = r.Retention
		}
		next.UpdateRetention(r, begin.Add(time.Duration(minute)*time.Minute), now)
		r = &next
		return r.Retention
	}
	for _, step := range []struct {
		minute int
		keep   string
		now    bool
		from   int // the minute at which the policy takes effect
		before Duration
	}{
		{0, `{"age":"30d"}`, false, 60, 0},
		{10, `{"age":"20d"}`, false, 70, 0}, // the first policy never took effect
		{100, `{"age":"20d"}`, false, 100, 0},
		{110, `{"age":"40d"}`, false, 110, 0}, // retains more
		{120, `{"age":"10d"}`, false, 180, 40 * 24 * Duration(time.Hour)},
		{130, `{"age":"9d"}`, false, 190, 40 * 24 * Duration(time.Hour)},
		{140, `{"age":"8d"}`, true, 140, 0},
		{150, `{"age":"8d","events":5}`, false, 210, 8 * 24 * Duration(time.Hour)},
		{160, `"newest"`, false, 220, 8 * 24 * Duration(time.Hour)},
	} {
		g := declare(step.minute, step.keep, step.now)
		before := Duration(0)
		if g.Before != nil {
			before = g.Before.Age
		}
		if g.From != begin.Add(time.Duration(step.from)*time.Minute) || before != step.before {
			t.Errorf("at %d, %s: %+v", step.minute, step.keep, g)
		}
		if skippedAt := begin.Add(140 * time.Minute); step.minute >= 140 && g.ForcedAt != skippedAt {
			t.Errorf("at minute %d, the grace period was last skipped at %s", step.minute, g.ForcedAt)
		}
	}
	if g := declare(170, "", false); g != nil {
		t.Errorf("without a rule: %+v", g)
	}
}

// A member that does not know expire_entities must derive the same state.
func TestExpireEntitiesIsNotPartOfRetentionState(t *testing.T) {
	topic := func(spec string) *Resource {
		return &Resource{Kind: KindTopic, Versions: []Version{{Spec: []byte(spec)}}}
	}
	r := topic(`{"keep":{"events":5}}`)
	r.UpdateRetention(topic(`{"keep":{"events":9,"expire_entities":true}}`), time.Unix(1, 0), false)
	if got := *r.Retention.Before; got != (RetentionPolicy{Events: 9}) {
		t.Errorf("the previous policy is %+v", got)
	}
}
