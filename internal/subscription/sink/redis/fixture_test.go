package redis

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"

	redigo "github.com/gomodule/redigo/redis"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
	"github.com/gesta-db/gesta/test/servers"
)

type event = sqlsinktest.Event

// orders is a mapping with one hash per stream.
const orders = `"prefix": "order:", "columns": {"total": "data.total", "note": "data.note"}, "delete": "type == 'Gone'"`

// server is a Redis server for one test.
type server struct {
	*servers.Redis
	t   testing.TB
	url string
}

func start(t testing.TB, files map[string][]byte, args ...string) *server {
	t.Helper()
	r, err := servers.StartRedis(files, args...)
	servers.Require(t, err)
	t.Cleanup(r.Stop)
	return &server{r, t, "redis://" + r.Addr}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *server) dial() redigo.Conn {
	s.t.Helper()
	conn, err := redigo.Dial("tcp", s.Addr)
	must(s.t, err)
	return conn
}

// do runs a command whose words are separated by spaces.
func (s *server) do(command string) any {
	s.t.Helper()
	conn, words := s.dial(), strings.Fields(command)
	defer conn.Close()
	reply, err := conn.Do(words[0], redigo.Args{}.AddFlat(words[1:])...)
	must(s.t, err)
	return reply
}

// contents maps keys to their fields. The members of a JSON string are in JSON notation.
type contents map[string]map[string]string

// dump returns all keys except the checkpoints.
func (s *server) dump() contents {
	s.t.Helper()
	conn, all := s.dial(), contents{}
	defer conn.Close()
	keys, err := redigo.Strings(conn.Do("KEYS", "*"))
	must(s.t, err)
	for _, key := range keys {
		if strings.HasPrefix(key, "gesta:checkpoints:") || strings.HasPrefix(key, "gesta:lock:") {
			continue
		}
		if all[key], err = redigo.StringMap(conn.Do("HGETALL", key)); err == nil {
			continue
		}
		text, err := redigo.Bytes(conn.Do("GET", key))
		must(s.t, err)
		var members map[string]json.RawMessage
		must(s.t, json.Unmarshal(text, &members))
		all[key] = map[string]string{}
		for name, value := range members {
			all[key][name] = string(value)
		}
	}
	return all
}

func (s *server) expect(want contents) {
	s.t.Helper()
	if got := s.dump(); !reflect.DeepEqual(got, want) {
		s.t.Fatalf("got  %v\nwant %v", got, want)
	}
}

// tryOpen opens a sink, given the JSON members of to.redis.
func tryOpen(t testing.TB, url, mapping string, config *tls.Config) (*Sink, error) {
	t.Helper()
	to := new(resource.Redis)
	must(t, json.Unmarshal([]byte("{"+mapping+"}"), to))
	s, err := Open(&resource.Subscription{To: &resource.To{Redis: to}, WithState: true}, url, config, nil)
	if err == nil {
		t.Cleanup(s.Close)
	}
	return s, err
}

func open(t testing.TB, url, mapping string) *Sink {
	t.Helper()
	s, err := tryOpen(t, url, mapping, nil)
	must(t, err)
	return s
}

func worker(t testing.TB, sink *Sink, id string) *sqlsinktest.Worker {
	t.Helper()
	return sqlsinktest.NewWorker(t, sink, sqlsinktest.Lane(id))
}

func wantConflict(t testing.TB, err error) {
	t.Helper()
	if !errors.Is(err, subscription.ErrCheckpointConflict) {
		t.Fatalf("got %v, want a checkpoint conflict", err)
	}
}

func wantError(t testing.TB, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}
