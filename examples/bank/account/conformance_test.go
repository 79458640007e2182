package account

import (
	"context"
	"errors"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/client/conformance"
)

// The handler passes the language-independent conformance scripts.
func TestConformance(t *testing.T) {
	server, err := conformance.New()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	ctx, stop := context.WithCancel(t.Context())
	served := make(chan error, 1)
	go func() { // with this server, Start attaches the handler and then waits
		service := client.Service{Name: "bank", Kinds: []client.Kind{Entity}}
		_, err := client.Start(ctx, client.Options{Addrs: []string{server.Addr()}}, service)
		served <- err
	}()
	scripts, err := conformance.Scripts()
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range scripts {
		if err := server.Play(t.Context(), s); err != nil {
			t.Error(err)
		}
	}
	stop()
	if err := <-served; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want Start to end with its context", err)
	}
}
