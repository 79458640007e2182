package command

import (
	"bytes"
	"testing"
)

// Suggested commands include the flags needed to reach the same server.
func TestRemoteFlags(t *testing.T) {
	a := &App{Env: Env{Environ: []string{"GESTA_ADDR=a:1,b:1"}}}
	for _, c := range []struct {
		r    Remote
		want string
	}{
		{Remote{Addr: []string{"a:1", "b:1"}}, ""},
		{Remote{Addr: []string{"c:1"}}, " --addr c:1"},
		{Remote{Addr: []string{"a:1", "b:1"}, TLSCA: "my ca.pem"}, " --tls-ca 'my ca.pem'"},
		{Remote{Addr: []string{"a:1", "b:1"}, TLS: true}, " --tls"},
	} {
		if got := c.r.Flags(a); got != c.want {
			t.Errorf("%+v: %q, want %q", c.r, got, c.want)
		}
	}
}

func TestOutageLoggerIsEnabled(t *testing.T) {
	var output bytes.Buffer
	a := &App{Env: Env{Err: &output}}
	if !(outageLogger{a}).Enabled(t.Context(), 0) {
		t.Error("the outage logger is not enabled")
	}
}
