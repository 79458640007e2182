package resource

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestIssuers(t *testing.T) {
	for text, wrong := range map[string]string{
		"issuer: https://idp.example.com/app/\naudiences: [gesta]":                                                       "",
		"issuer: https://idp.example.com\naudiences: [a, b]\nuser: claims.upn\ngroups: claims.roles":                     "",
		"issuer: accounts.google.com\naudiences: [a]\nkeys: {url: https://www.googleapis.com/oauth2/v3/certs}":           "",
		"issuer: https://login.microsoftonline.com/0f5e/v2.0\naudiences: [a]":                                            "",
		"issuer: https://idp.example.com":                                                                                "audiences is missing",
		"issuer: https://idp.example.com\naudiences: []":                                                                 "for other applications would be accepted",
		"issuer: https://idp.example.com\naudiences: ['']":                                                               "audiences",
		"issuer: accounts.google.com\naudiences: [a]":                                                                    "set keys.url",
		"issuer: ' https://idp.example.com'\naudiences: [a]":                                                             "without surrounding whitespace",
		"issuer: https://login.microsoftonline.com/common/v2.0\naudiences: [a]":                                          "the tenant ID",
		"issuer: https://sts.windows.net/organizations/\naudiences: [a]":                                                 "the tenant ID",
		"issuer: https://idp.example.com\naudiences: [a]\nkeys: {url: 'https://ann:pass@idp.example.com/k'}":             "without credentials",
		"issuer: https://idp.example.com\naudiences: [a]\nkeys: {url: 'file:///etc/passwd'}":                             "must be an HTTP or HTTPS URL",
		"issuer: https://idp.example.com\naudiences: [a]\nkeys: {ca: ca.pem}":                                            "absolute path",
		"issuer: https://idp.example.com\naudiences: [a]\nkeys: {token_file: token}":                                     "absolute path",
		"issuer: https://idp.example.com\naudiences: [a]\nkeys: {ca: /etc/ca.pem, token_file: '/var/run/secrets/token'}": "",
	} {
		found, err := Read(File{Text: []byte("kind: issuer\nname: a\n" + text)})
		switch {
		case wrong != "":
			if errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), wrong) || strings.Contains(err.Error(), "pass@") {
				t.Errorf("%s\ngives %v, want %q", text, err, wrong)
			}
		case err != nil:
			t.Errorf("%s\ngives %v", text, err)
		case found[0].Body.(*Issuer).User == "" || found[0].Body.(*Issuer).Keys == nil:
			t.Errorf("%s\nlacks its defaults: %+v", text, found[0].Body)
		}
	}
}
