package resource

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/errs"
)

func TestAccessRules(t *testing.T) {
	head := "kind: access\nname: a\n"
	for text, wrong := range map[string]string{
		"subjects: [token:billing, user:corp/ann, group:corp/finance, cert:web-1, anyone]\nactions: [read, append]\ntopics: [orders, billing-*]": "",
		"subjects: [token:a]\nactions: [consume, observe]\nsubscriptions: ['*']":                                                                 "",
		"subjects: [token:a]\nactions: [admin]":                                      "",
		"subjects: [token:a]\nactions: [read]":                                       "topics is missing",
		"subjects: [token:a]\nactions: [consume]":                                    "subscriptions is missing",
		"subjects: [token:a]\nactions: [observe]\ntopics: [a]":                       "none of the actions applies to topics",
		"subjects: [token:a]\nactions: [observe]\nsubscriptions: [a]":                "consume is not among the actions",
		"subjects: [token:*]\nactions: [observe]":                                    "wildcards are not supported",
		"subjects: [ann]\nactions: [observe]":                                        "use token:NAME",
		"subjects: [user:ann]\nactions: [observe]":                                   "user:ISSUER/NAME",
		"subjects: []\nactions: [observe]":                                           "subjects is empty",
		"subjects: [token:a]\nactions: []":                                           "valid actions are read",
		"subjects: [token:a]\nactions: [write]":                                      "actions[0] is \"write\"",
		"subjects: [token:a]\nactions: [read]\ntopics: ['*']\ndeny: [payroll]":       "rules can only allow",
		"subjects: [token:a]\nactions: [read]\ntopics: ['Orders*']":                  "topics",
		"actions: [read]\ntopics: ['*']":                                             "subjects is missing",
		"subjects: token:a\nactions: [observe]":                                      "[token:a]",
		"subjects: [token:a]\nactions: [read]\ntopics: [a]\nsubscription: [payroll]": "subscriptions",
	} {
		_, err := Read(File{Text: []byte(head + text)})
		if wrong == "" && err != nil || wrong != "" && (errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), wrong)) {
			t.Errorf("%s\ngives %v, want %q", text, err, wrong)
		}
	}
}
