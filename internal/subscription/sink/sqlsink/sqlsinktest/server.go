package sqlsinktest

import (
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"net/url"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
)

// This file holds the checks for databases that run as a server.

// CheckCrashes kills a server repeatedly during commits, and checks that every event is applied exactly once. For each
// event, the worker's statement must add 1 to sums.n and data.n to sums.total. read returns both as "n | total".
func CheckCrashes(t *testing.T, w *Worker, events, kills int, kill func(), start func() error, read func() string) {
	at, unknown := 0, 0
	for killed := 0; at < events; {
		var batch []Event
		for n := at; n < min(at+7, events); n++ {
			batch = append(batch, Event{"", "k", fmt.Sprintf(`{"n": %d}`, n+1)})
		}
		var killing sync.WaitGroup
		if at > killed*events/kills {
			killed++
			killing.Go(func() {
				for range rand.IntN(2000) {
					runtime.Gosched()
				}
				kill()
			})
		}
		w.Offset = uint64(at)
		err := w.Try(batch...)
		killing.Wait()
		if errors.Is(err, subscription.ErrOutcomeUnknown) {
			unknown++
		}
		if at += len(batch); err != nil {
			_ = start() // fails harmlessly if the server is running
			at = w.recoverOffset()
		}
	}
	t.Logf("%d outcomes were unknown", unknown)
	if got, want := read(), fmt.Sprint(events, " | ", events*(events+1)/2); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// recoverOffset loads the checkpoint once the server is available, and returns the offset of its cursor.
func (w *Worker) recoverOffset() (offset int) {
	var err error
	for w.Row, err = w.sink.Load(w.t.Context(), w.Lane); err != nil; w.Row, err = w.sink.Load(w.t.Context(), w.Lane) {
		if w.t.Context().Err() != nil {
			w.t.Fatal(err)
		}
	}
	if len(w.Row.Cursor) > 0 {
		if _, err := fmt.Sscanf(string(w.Row.Cursor), "at %d", &offset); err != nil {
			w.t.Fatal(err)
		}
	}
	return offset
}

// listen serves connections on a loopback port until the test ends, and returns the address.
func listen(t *testing.T, serve func(net.Conn)) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go func() {
				defer c.Close()
				serve(c)
			}()
		}
	}()
	return l.Addr().String()
}

func parseURL(t *testing.T, address string) *url.URL {
	u, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

// CheckRedaction checks that the errors for a failed login, a broken connection and an invalid URL do not contain the
// password. reach opens a sink for a URL and calls Reach.
func CheckRedaction(t *testing.T, serverURL string, reach func(url string) error) {
	u := parseURL(t, serverURL)
	u.User = url.UserPassword("ada", "pa%ss@word")
	for _, u.Host = range []string{u.Host, listen(t, func(net.Conn) {}), u.Hostname() + ":port"} {
		err := reach(u.String())
		if err == nil {
			t.Fatalf("%s: want an error", u)
		}
		for _, part := range []string{"pa%", "ss@word", "%40word", "\n"} {
			if strings.Contains(err.Error(), part) {
				t.Errorf("%s: the error contains %q: %v", u, part, err)
			}
		}
	}
}

// CheckRoundTrips checks the number of round trips per batch, by counting them in a proxy. open returns the worker for
// a URL and a table mapping.
func CheckRoundTrips(t *testing.T, serverURL string, open func(url, mapping string) *Worker) {
	u := parseURL(t, serverURL)
	var trips atomic.Int64
	server := u.Host
	u.Host = listen(t, func(client net.Conn) {
		upstream, err := net.Dial("tcp", server)
		if err != nil {
			return
		}
		defer upstream.Close()
		var answered atomic.Bool
		go func() {
			defer client.Close()
			_, _ = io.Copy(client, io.TeeReader(upstream, onWrite(func() { answered.Store(true) })))
		}()
		_, _ = io.Copy(upstream, io.TeeReader(client, onWrite(func() {
			if answered.Swap(false) {
				trips.Add(1)
			}
		})))
	})
	for mapping, want := range map[string]int64{Orders: 2, strings.Replace(Orders, "{", `{"version": "paid_at", `, 1): 3} {
		w, fewest := open(u.String(), mapping), int64(math.MaxInt64)
		for range 10 { // some batches also run DDL or check an idle connection
			trips.Store(0)
			w.Write(Event{"", "a", `{"total": 1}`}, Event{"", "b", `{}`}, Event{"Gone", "c", `{}`})
			fewest = min(fewest, trips.Load())
		}
		if fewest != want {
			t.Errorf("%s: a batch takes %d round trips, want %d", mapping, fewest, want)
		}
	}
	check := func(n int) int64 {
		var pairs []string
		for i := range n {
			pairs = append(pairs, fmt.Sprint("T", i), "update orders set total = total")
		}
		s, fewest := open(u.String(), statements(pairs...)).sink.(Sink), int64(math.MaxInt64)
		for range 5 {
			if trips.Store(0); s.Reach(t.Context()) == nil {
				fewest = min(fewest, trips.Load())
			}
		}
		return fewest
	}
	// A proxy may count a large request twice.
	if one, many := check(1), check(12); one > 20 || many > one+6 {
		t.Errorf("the check of one statement takes %d round trips, and that of 12 takes %d", one, many)
	}
}

type onWrite func()

func (f onWrite) Write(p []byte) (int, error) {
	f()
	return len(p), nil
}
