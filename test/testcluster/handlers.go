package testcluster

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// Serve runs a service's handler until stop is called or the test ends. It returns once a node has accepted the handler,
// and replaces s.OnAttach to detect that. Unlike Client.StartServing, which retries, it fails the test if the handler
// ends with an error.
func Serve(t testing.TB, db *client.Client, s client.Service) (stop func()) {
	t.Helper()
	attached := make(chan struct{})
	notify := sync.OnceFunc(func() { close(attached) })
	s.OnAttach = func(string) { notify() }

	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := db.Serve(ctx, s); err != nil {
			t.Errorf("serve %s: %v", s.Name, err)
		}
	}()
	stop = func() {
		cancel()
		<-ended
	}
	t.Cleanup(stop)

	select {
	case <-attached:
	case <-ended:
		t.Fatalf("the handler of service %s ended before it was attached", s.Name)
	case <-time.After(testkit.Timeout):
		t.Fatalf("timed out after %v waiting until the handler of service %s is attached", testkit.Timeout, s.Name)
	}
	return stop
}
