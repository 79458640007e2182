package main

import (
	"io"
	"net"
	"testing"

	"github.com/gesta-db/gesta/client/conformance"
	"github.com/gesta-db/gesta/test/testkit"
)

// start runs the driver on the test's network until the test ends.
func start(t *testing.T) *conformance.Driver {
	calls, input := io.Pipe()
	output, messages := io.Pipe()
	ended := make(chan error)
	go func() { ended <- run(calls, messages, testkit.Dialer(t)) }()
	t.Cleanup(func() {
		input.Close()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		messages.Close()
	})
	d := conformance.NewDriver(input, output)
	d.Listen = func() (net.Listener, error) { return testkit.Listen(t, ""), nil }
	d.OnSkip = func(s conformance.ClientScript, feature string) { t.Errorf("%s: the driver lacks %s", s.Name, feature) }
	return d
}

func TestClientScripts(t *testing.T) {
	scripts, err := conformance.ClientScripts()
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range scripts {
		t.Run(s.Name, func(t *testing.T) {
			testkit.VirtualTime(t, func(t *testing.T) {
				if err := start(t).Play(t.Context(), s); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func TestHandlerScripts(t *testing.T) {
	scripts, err := conformance.Scripts()
	if err != nil {
		t.Fatal(err)
	}
	testkit.VirtualTime(t, func(t *testing.T) {
		server := conformance.NewServer(testkit.Listen(t, ""))
		defer server.Close()
		server.OnSkip(func(s conformance.Script, command string) { t.Errorf("%s: the handler lacks %s", s.Name, command) })
		d := start(t)
		if _, err := d.Do(t.Context(), "c", object{"op": "connect", "addrs": []string{server.Addr()}}); err != nil {
			t.Fatal(err)
		}
		if _, err := d.Start("c", object{"op": "serve", "service": "bank"}); err != nil {
			t.Fatal(err)
		}
		for _, s := range scripts {
			if err := server.Play(t.Context(), s); err != nil {
				t.Fatal(err)
			}
		}
	})
}
