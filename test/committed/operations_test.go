//go:build unix

package committed

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

func TestMigrationsAndSafeMode(t *testing.T) {
	testkit.Slow(t, "starts a node")
	t.Parallel()
	d := deploy(t, 1, "SUFFIX=hook")
	d.start()
	s, current := &scenario{deployment: d, t: t, name: "people"}, receive(t)
	version := func(name, transform string) {
		s.post("type/@", fmt.Sprintf("[type]\nname = %q\n[migration]\ntransform = %q", name, transform))
	}
	s.post("type/@", "[type]\nname = 'one'")
	s.proposeOnce(`{"typeId": "people", "key": "a", "data": {"n": 1, "id": 12345678901234567890}}`)
	s.proposeOnce(`{"typeId": "people", "key": "b", "data": {"n": "private"}}, {"typeId": "people", "key": "c", "delete": true}`)
	version("two", ".n += 1")
	s.proposeOnce(`{"typeId": "people", "key": "d", "data": {"n": 5}}`)
	version("three", ".n *= 10")
	s.post("syncable/@", strings.Replace(webhook("@", current.URL+"/${SUFFIX}"), "[http]", "mode = 'always-current'\n[http]", 1))
	delivered := []string{`upsert a {"id":12345678901234567890,"n":20}`, `upsert d {"n":50}`}
	current.expect(t, delivered...)
	s.hook("@-stored", "@").awaitEntity(t, `upsert d {"n":5}`)

	var letters, failures []struct {
		Index, ToVersion uint64
		Message          string
	}
	s.get(t, "/v1/syncable/people/errors", &letters)
	s.get(t, "/v1/type/people/migration-errors", &failures)
	if len(letters) != 1 || len(failures) != 1 || failures[0].Index != letters[0].Index || failures[0].ToVersion != 2 || strings.Contains(failures[0].Message, "private") {
		t.Fatalf("the dead letters are %v, and the migration errors %v", letters, failures)
	}
	retry := fmt.Sprint("/v1/type/people/migration-retry/", failures[0].Index)
	s.expectError(t, "POST", retry, "", http.StatusBadGateway, "migration_retry_failed", "cannot add")

	node := d.servers[0]
	normal := slices.Clone(node.env)
	d.stop(syscall.SIGTERM)
	node.env = append(slices.DeleteFunc(node.env, func(v string) bool { return v == "SUFFIX=hook" }), "COMMITTED_SAFE_MODE=true")
	d.start()
	s.proposeOnce(`{"typeId": "people", "key": "b", "delete": true}`)
	s.call(t, http.StatusAccepted, "POST", "/v1/scrub", "")
	s.awaitBody("node/status", `"degradedConfigs":[{"kind":"syncable","id":"people","error":"http.url refers to the environment variable SUFFIX`)
	s.awaitBody("node/status", `"safeMode":true`)
	s.awaitBody("cluster/status", `{"kind":"sync","id":"people-stored"}`)
	s.expectError(t, "POST", retry, "", http.StatusBadGateway, "migration_retry_failed", "private") // not scrubbed
	d.stop(syscall.SIGTERM)
	node.env = normal
	d.start()
	current.awaitEntity(t, "delete b")
	s.call(t, http.StatusOK, "POST", retry, "") // once the deferred scrub has erased the entity
	s.awaitBody("type/@/migration-errors", "[]")
	s.awaitBody("cluster/status", `{"parkedWorkers":[]}`)
}

// TestMembership adds a fourth node, and then rebuilds it as the guide describes.
func TestMembership(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	t.Parallel()
	d := deploy(t, 3)
	d.start()
	s := &scenario{deployment: d, t: t, name: "orders"}
	s.post("type/@", "[type]\nname = 'Orders'")
	peers := d.servers[0].env[slices.IndexFunc(d.servers[0].env, func(v string) bool { return strings.HasPrefix(v, "COMMITTED_PEERS=") })]
	peer := "http://" + testkit.FreeAddr(t)
	for range 2 {
		joining := deploy(t, 1, "COMMITTED_NODE_ID=4", peers+",4="+peer, "COMMITTED_JOIN=true", "COMMITTED_API_URL=http://four", "COMMITTED_DATA_DIR="+filepath.Join(t.TempDir(), "data"))
		joining.launch()
		s.call(t, http.StatusNoContent, "POST", "/v1/membership", fmt.Sprintf(`{"id": 4, "url": %q, "learner": true}`, peer))
		eventually(t, func() (bool, any) {
			var m struct {
				CommitIndex uint64
				Members     []struct {
					Role, APIURL string
					MatchIndex   uint64
				}
			}
			joining.get(t, "/v1/membership", &m)
			return len(m.Members) == 4 && m.Members[3].Role == "learner" && m.Members[3].APIURL == "http://four" && m.Members[3].MatchIndex >= m.CommitIndex, m
		})
		eventually(t, func() (bool, any) {
			r := s.send(s.next(), "POST", "/v1/membership/4/promote", "")
			return strings.Contains(r.body, "not_a_learner"), r
		})
		s.awaitBody("membership", `{"id":4,"role":"voter"`)
		joining.call(t, http.StatusOK, "GET", "/v1/type/orders/versions", "")
		joining.stop(syscall.SIGKILL)
		s.call(t, http.StatusNoContent, "DELETE", "/v1/membership/4", "")
	}
}
