package resource

import (
	"strings"
	"testing"
)

func TestRedis(t *testing.T) {
	const good = "kind: subscription\nname: a\ntopic: b\nto: {redis: {url: 'redis://:hunter2@cache', prefix: 'order:', columns: data}}"
	d := read(t, good)[0]
	if s := d.Body.(*Subscription); !s.IsExternal() || s.To.Kind() != "redis" || s.StartingPoint() != "start" || s.To.Redis.Format != "hash" {
		t.Errorf("%+v", s.To.Redis)
	}
	if shown := string(Redact(KindSubscription, d.Spec)); !strings.Contains(shown, "redis://:***@cache") {
		t.Errorf("the password is not redacted: %s", shown)
	}
	for _, c := range []struct{ old, new, problem string }{
		{"redis://:", "rediss://ann:", ""},
		{"redis://", "http://", "must start with redis://"},
		{":hunter2", "hunter2", "incomplete credentials"}, // it would not be redacted
		{"'order:'", "''", "to.redis.prefix"},
		{"'order:'", "g", "overlaps"},
		{"'order:'", "'gesta:x'", "overlaps"},
		{", columns: data", "", "to.redis.columns"},
		{"columns: data", "columns: {}", "to.redis.columns"},
		{"columns: data", "columns: {a: {value: key, type: text}}", "applies only to SQL sinks"},
		{"columns: data", "columns: data, tls: {cert: a.pem}", "both cert and key"},
	} {
		_, err := Read(File{Name: "a.yaml", Text: []byte(strings.Replace(good, c.old, c.new, 1))})
		if (err == nil) != (c.problem == "") || err != nil && !strings.Contains(err.Error(), c.problem) {
			t.Errorf("%s: %v", c.new, err)
		}
	}
}
