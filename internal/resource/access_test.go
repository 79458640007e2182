package resource

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestAccessRules(t *testing.T) {
	head := "kind: access\nname: a\n"
	for text, wrong := range map[string]string{
		"subjects: [token:billing, user:corp/ann, group:corp/finance, cert:web-1, anyone]\nactions: [read, append]\ntopics: [orders, billing-*]": "",
		"subjects: [token:a]\nactions: [consume, observe]\nsubscriptions: ['*']":                                                                 "",
		"subjects: [token:a]\nactions: [admin]":                                                    "",
		"subjects: [token:a]\nactions: [read]":                                                     "topics is missing",
		"subjects: [token:a]\nactions: [consume]":                                                  "subscriptions is missing",
		"subjects: [token:a]\nactions: [observe]\ntopics: [a]":                                     "none of the actions applies to topics",
		"subjects: [token:a]\nactions: [observe]\nsubscriptions: [a]":                              "consume is not among the actions",
		"subjects: [token:*]\nactions: [observe]":                                                  "wildcards are not supported",
		"subjects: [ann]\nactions: [observe]":                                                      "use token:NAME",
		"subjects: [user:ann]\nactions: [observe]":                                                 "user:ISSUER/NAME",
		"subjects: [token:a]\nactions: [operate]\ntopics: [a]\nsubscriptions: [b]\nsources: [c-*]": "",
		"subjects: [token:a]\nactions: [observe]\nsources: [a]":                                    "operate is not among the actions",
		"subjects: [token:a]\nactions: [read]\ntopics: [a]\ncursors: [a-*]":                        "",
		"subjects: [token:a]\nactions: [append]\ntopics: [a]\ncursors: [a]":                        "read is not among the actions",
		"subjects: [token:gesta_billing]\nactions: [observe]":                                      "",
		"subjects: []\nactions: [observe]":                                                         "subjects is empty",
		"subjects: [token:a]\nactions: []":                                                         "valid actions are read",
		"subjects: [token:a]\nactions: [write]":                                                    "actions[0] is \"write\"",
		"subjects: [token:a]\nactions: [read]\ntopics: ['*']\ndeny: [payroll]":                     "rules can only allow",
		"subjects: [token:a]\nactions: [read]\ntopics: ['Orders*']":                                "topics",
		"actions: [read]\ntopics: ['*']":                                                           "subjects is missing",
		"subjects: token:a\nactions: [observe]":                                                    "[token:a]",
		"subjects: [token:a]\nactions: [read]\ntopics: [a]\nsubscription: [payroll]":               "subscriptions",
	} {
		_, err := Read(File{Text: []byte(head + text)})
		if wrong == "" && err != nil || wrong != "" && (errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), wrong)) {
			t.Errorf("%s\ngives %v, want %q", text, err, wrong)
		}
	}
}

func TestSecretInRuleIsRejectedAndNotEchoed(t *testing.T) {
	const marker = "abcdefgh234567"
	secrets := []string{
		"gesta_" + strings.Repeat(marker, 4)[:52], "gesta_" + strings.Repeat(marker, 2)[:26],
		"eyJhbGciOiJFUzI1NiJ9.eyJ" + strings.Repeat(marker, 20) + "." + marker,
	}
	for _, secret := range secrets {
		for _, rule := range []string{
			"subjects: ['token:%s']\nactions: [observe]", "subjects: ['%s']\nactions: [observe]",
			"subjects: ['Bearer %s']\nactions: [observe]", "subjects: ['user:corp/%s']\nactions: [observe]",
			"subjects: [anyone]\nactions: [read]\ntopics: ['%s']",
		} {
			_, err := Read(File{Text: fmt.Appendf(nil, "kind: access\nname: a\n"+rule, secret)})
			if errs.CodeOf(err) != errs.Invalid || strings.Contains(err.Error(), marker) {
				t.Errorf("%s: %v", rule, err)
			}
		}
	}
}

func TestWorkerTopics(t *testing.T) {
	const postgres = "postgres: {url: 'postgres://db/shop', "
	for text, want := range map[string]string{
		"kind: subscription, topics: [a, b-*]":                                      "map[subscription/x:[a b-*]]",
		"kind: source, topic: out, events: {topic: in}":                             "map[source/x:[out]]",
		"kind: source, topic: 'db.{table}', " + postgres + "tables: [a, 'b*']}":     "map[source/x:[db.a db.b*]]",
		"kind: source, topic: 'o.{aggregatetype}', " + postgres + "outbox: outbox}": "map[source/x:[o.*]]",
	} {
		all, err := Read(File{Text: []byte("{name: x, " + text + "}")})
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		d := all[0]
		topics := WorkerTopics([]Resource{{Kind: d.Kind, Name: d.Name, Versions: []Version{{Spec: d.Spec}}}})
		if got := fmt.Sprint(topics); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
