package resource

import (
	"encoding/json"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// resourceWithPasswords is a resource with a password in every field that can hold one.
const resourceWithPasswords = `kind: subscription
name: a
topic: b
to:
  http:
    url: https://ann:wOnder@hook.example/a?api_key=wOnder&page=2
    headers: {Authorization: Bearer wOnder, X-Page: '2'}
    sign: [wOnder-1, wOnder-2]
`

// TestPasswordsAreRedacted checks that passwords are redacted, and are preserved when the redacted form is applied again.
func TestPasswordsAreRedacted(t *testing.T) {
	for _, text := range []string{
		resourceWithPasswords,
		"kind: subscription\nname: a\ntopic: b\nto: {http: {url: 'https://wOnder@hook.example/a'}}",
		"kind: subscription\nname: a\ntopic: b\nto: {http: {url: 'https://wOnder:@hook.example'}}",
		"kind: subscription\nname: a\ntopic: b\nto: {postgres: {url: 'postgres://ann:w%40nder:wOnder@db:5432/x', table: t}}",
		"kind: subscription\nname: a\ntopic: b\nto: {postgres: {url: 'postgres://db/x?user=ann&password=wOnder', table: t}}",
		"kind: subscription\nname: a\ntopic: b\nto: {mysql: {url: 'mysql://ann:wOnder@db:3306/x?ssl-mode=REQUIRED', table: t}}",
		"kind: subscription\nname: a\ntopic: b\nto: {kafka: {brokers: ['k:9092'], topic: t, sasl: {mechanism: PLAIN, user: ann, password: wOnder}}}",
		"kind: source\nname: a\ntopic: b\nkafka: {brokers: ['k:9092'], topic: t, sasl: {mechanism: AWS_MSK_IAM, aws: {access_key_id: a, secret_access_key: wOnder, session_token: wOnder}}}",
		"kind: source\nname: a\ntopic: b\npostgres: {url: 'postgresql://ann:wOnder@db/x', tables: [t]}",
	} {
		full := read(t, text)[0]
		shown := Redact(full.Kind, full.Spec)
		if strings.Contains(string(shown), "nder") || !strings.Contains(string(shown), Redacted) {
			t.Errorf("%s", shown)
		}
		var fields map[string]any
		if err := json.Unmarshal(shown, &fields); err != nil {
			t.Fatal(err)
		}
		fields["kind"], fields["name"] = full.Kind, full.Name
		printed, err := yaml.Marshal(fields)
		if err != nil {
			t.Fatal(err)
		}
		again := read(t, string(printed))[0]
		kept, problems := again.RestoreSecrets(full.Spec)
		if len(problems) > 0 || string(kept.Spec) != string(full.Spec) {
			t.Errorf("%v\n%s\n%s", problems, kept.Spec, full.Spec)
		}
		if _, problems := again.RestoreSecrets(nil); len(problems) == 0 || !strings.Contains(problems.Err().Error(), "{secret: NAME}") {
			t.Errorf("without a stored version: %v", problems)
		}
	}
}

// A stored password must never be sent to a different address.
func TestRedactedPasswordRequiresSameAddress(t *testing.T) {
	full := read(t, resourceWithPasswords)[0]
	shown := strings.NewReplacer("Bearer wOnder", "'***'", "wOnder-1, wOnder-2", "'***', '***'", "wOnder", "***").Replace(resourceWithPasswords)
	for _, c := range []struct{ old, new, problem string }{
		{"'2'", "'3'", ""},
		{"topic: b", "topic: c", ""},
		{"hook.example", "other.example", "a.yaml:6: to.http.url contains the redaction marker ***"},
		{"ann", "bob", "a.yaml:6: to.http.url contains the redaction marker ***"},
		{"['***', '***']", "['***']", "a.yaml:8: to.http.sign contains the redaction marker ***"},
	} {
		text := strings.Replace(shown, c.old, c.new, 1)
		_, problems := read(t, text)[0].RestoreSecrets(full.Spec)
		if err := problems.Err(); (err == nil) != (c.problem == "") || err != nil && !strings.Contains(err.Error(), c.problem) {
			t.Errorf("%s for %s: %v", c.new, c.old, err)
		}
	}
}

// TestRedactedPasswordRequiresSameBrokers checks that changing the brokers requires the password.
func TestRedactedPasswordRequiresSameBrokers(t *testing.T) {
	const text = "kind: subscription\nname: a\ntopic: b\nto: {kafka: {brokers: ['k:9092'], topic: t, sasl: {mechanism: PLAIN, user: ann, password: wOnder}}}"
	full := read(t, text)[0]
	for _, c := range []struct {
		old, new string
		refused  bool
	}{{"topic: t", "topic: u", false}, {"k:9092", "other:9092", true}} {
		_, problems := read(t, strings.NewReplacer("wOnder", "'***'", c.old, c.new).Replace(text))[0].RestoreSecrets(full.Spec)
		if err := problems.Err(); (err != nil) != c.refused || c.refused && !strings.Contains(err.Error(), "to.kafka.sasl.password contains the redaction marker ***") {
			t.Errorf("%s for %s: %v", c.new, c.old, err)
		}
	}
}

func TestDifferencesRedactPasswords(t *testing.T) {
	was := read(t, resourceWithPasswords)[0].Spec
	now := read(t, strings.Replace(resourceWithPasswords, "ann:wOnder", "ann:clOver", 1))[0].Spec
	all := Differences(KindSubscription, was, now)
	if len(all) != 1 || all[0].Field != "to.http.url" || string(all[0].Old) != string(all[0].New) || strings.Contains(string(all[0].New), "Over") {
		t.Errorf("%s", all)
	}
}
