//go:build unix

package stalls

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// This file extends the matrix to the obstacles that stall no background work: requests fail, or a restart or a
// failover would.

// obstacles is a cluster and the cells that are tested on it, in order.
type obstacles struct {
	nodes int
	start func(*site, *shared)
	cells []cell
}

func testObstacles(t *testing.T, all map[string]obstacles) {
	testkit.Slow(t, "waits for sustained failures and probes")
	for name, o := range all {
		t.Run(name, func(t *testing.T) {
			testcluster.Run(t, func(t *testing.T) {
				s := newSite(t, max(o.nodes, 1), 6*time.Second)
				o.start(s, nil)
				for i, c := range o.cells {
					c.test(s, fmt.Sprint("obstacle ", i))
				}
			})
		})
	}
}

// calling returns the start of a site whose clients repeat a request, and wait two seconds for each.
func calling(request func(ctx context.Context, s *site, n int) error) func(*site, *shared) {
	return func(s *site, _ *shared) {
		s.serveTarget()
		s.retry(func() error { return s.send(s.t.Context(), "target", 0) })
		s.keepBusy(func(ctx context.Context, n int) error {
			ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
			defer cancel()
			return request(ctx, s, n)
		})
	}
}

func TestFailingRequests(t *testing.T) {
	commandsFail := func(o obstacle, cause string) cell { return raises(o, health.CommandsFailing, "target", cause) }
	rejectEvents := func(s *site) func() { return s.requests.refuse(client.RetryAfter(time.Second, "confidential")) }
	send := calling(func(ctx context.Context, s *site, n int) error { return s.send(ctx, "target", n) })
	testObstacles(t, map[string]obstacles{
		"commands": {start: send, cells: []cell{
			commandsFail(detach, "no_handler"),
			commandsFail(targetRefuses, "handler_failed|circuit_breaker"),
			commandsFail(targetHangs, silentCause),
		}},
		"commands in a cluster": {nodes: 3, start: send, cells: []cell{commandsFail(detach, "no_handler")}},
		"state queries": {
			start: calling(func(ctx context.Context, s *site, _ int) error {
				_, err := s.client.State(ctx, "target", "0")
				return err
			}),
			cells: []cell{commandsFail(detach, "state queries")},
		},
		"appends": {
			start: calling(func(ctx context.Context, s *site, n int) error { return s.append(ctx, "orders", n, eventData) }),
			cells: []cell{
				raises(logHangs, health.RequestsFailing, "n1/appends", "unknown_outcome|busy|unavailable"),
				raises(fillDisk, health.RequestsFailing, "n1/appends", "no_space"),
			},
		},
		"skipped events": {
			start: func(s *site, _ *shared) {
				s.keepAppending()
				s.apply("{kind: subscription, name: x, topic: orders, on_error: skip, retry: {attempts: 1, every: 1s}}")
				s.consume("x")
			},
			cells: []cell{raises(rejectEvents, health.SubscriptionSkipping, "x", "skipped")},
		},
	})
}

// TestCallerErrors checks that no caller can raise a problem with invalid or impatient requests.
func TestCallerErrors(t *testing.T) {
	testkit.Slow(t, "waits for sustained failures")
	testcluster.Run(t, func(t *testing.T) {
		s := newSite(t, 1, 6*time.Second)
		s.serve("slow", noteKind("slow", func() ([]client.Action, error) {
			<-time.After(200 * time.Millisecond)
			return nil, nil
		}))
		s.retry(func() error { return s.send(t.Context(), "slow", 0) })
		fails := func(timeout time.Duration, request func(context.Context) error) {
			s.keepBusy(func(ctx context.Context, _ int) error {
				ctx, cancel := context.WithTimeout(ctx, timeout)
				defer cancel()
				if request(ctx) == nil {
					t.Error("a request has succeeded")
				}
				return nil
			})
		}
		fails(50*time.Millisecond, func(ctx context.Context) error { return s.send(ctx, "slow", 0) })
		fails(time.Second, func(ctx context.Context) error { return s.send(ctx, "misspelled", 0) })
		fails(time.Second, func(ctx context.Context) error { return s.append(ctx, "Not a topic", 0, eventData) })
		fails(time.Second, func(ctx context.Context) error {
			_, err := s.client.Execute(ctx, client.Command{Kind: "slow", Key: "1", Name: "Unknown"})
			return err
		})
		fails(time.Second, func(ctx context.Context) error {
			payload, err := client.PayloadOf(map[string]int{"note": 1}) // not a string
			if err == nil {
				_, err = s.client.Execute(ctx, client.Command{Kind: "slow", Key: "2", Name: "Note", Payload: payload})
			}
			return err
		})
		s.expectNone(3 * s.threshold)
	})
}

// moveAway renames a file or a directory until the result is called.
func (s *site) moveAway(path string) (restore func()) {
	s.must(os.Rename(path, path+".removed"))
	return func() { s.must(os.Rename(path+".removed", path)) }
}

// overwrite replaces the contents of a file until the result is called.
func (s *site) overwrite(file, text string) (restore func()) {
	was, err := os.ReadFile(file)
	s.must(err)
	s.must(os.WriteFile(file, []byte(text), 0o600))
	return func() { s.must(os.WriteFile(file, was, 0o600)) }
}

// loseSecret removes the secret while the component keeps running.
func loseSecret(s *site) func() { return s.moveAway(filepath.Join(s.secrets, "key")) }

// loseData returns an obstacle that removes the first match of a pattern from the data directory of n1.
func loseData(pattern string) obstacle {
	return func(s *site) func() {
		matches, err := filepath.Glob(filepath.Join(s.members["n1"].Config.Data, pattern))
		s.must(err)
		return s.moveAway(matches[0])
	}
}

// thenRejectsAppends returns an obstacle that also waits until o has stopped the appends.
func thenRejectsAppends(o obstacle) obstacle {
	return thenWork(o, func(s *site) {
		s.Await("appends are rejected", func() bool {
			ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
			defer cancel()
			return client.CodeOf(s.append(ctx, "orders", 0, eventData)) == client.CodeUnavailable
		})
	})
}

// startWithFiles restarts n3 with the files that a node reads at startup. They are in the directory of the secrets.
func startWithFiles(s *site, _ *shared) {
	write := func(name, text string) string {
		file := filepath.Join(s.secrets, name)
		s.must(os.WriteFile(file, []byte(text), 0o600))
		return file
	}
	s.Stop("n3")
	n := s.members["n3"]
	n.Config.AdminTokenFile = write("admin_token_file", strings.Repeat("5a", 32))
	n.Options = append(n.Options, node.WithConfigSources(node.Sources{File: write("config", "drain_timeout: 5s")}))
	s.start("n3")
}

// startBackupWithOwnKey starts a backup for which n3, a follower, has its own copy of the key.
func startBackupWithOwnKey(s *site, _ *shared) {
	file := filepath.Join(s.secrets, "n3")
	s.must(os.WriteFile(file, []byte(strings.Repeat("5a", 32)), 0o600))
	s.Stop("n3")
	n := s.members["n3"]
	n.Options = append(n.Options, node.WithSecrets(func(string) (string, error) {
		key, err := os.ReadFile(file)
		return string(key), err
	}))
	s.start("n3")
	startBackup(s, nil)
}

func TestFailingProbes(t *testing.T) {
	dataFails := func(o obstacle, cause string) cell { return raises(o, health.DataDirectoryFailed, "n1", cause) }
	corrupt := func(name, text string) obstacle {
		return func(s *site) func() { return s.overwrite(filepath.Join(s.secrets, name), text) }
	}
	testObstacles(t, map[string]obstacles{
		"data directory": {start: func(s *site, _ *shared) { s.keepAppending() }, cells: []cell{
			dataFails(loseData("node.yaml"), "node.yaml"),
			dataFails(loseData("lock"), "lock file"),
			dataFails(loseData("meta/*.seg"), "segment files"),
			dataFails(loseData("shards/*/hardstate"), "hardstate"),
			dataFails(thenRejectsAppends(loseData("shards/*/*.seg")), "receives new events"),
			dataFails(thenRejectsAppends(loseData(".")), "no such file|receives new events"),
			dataFails(func(s *site) func() { return s.disk().creations.refuse(syscall.EROFS) }, "read-only"),
		}},
		"configuration": {nodes: 3, start: startWithFiles, cells: []cell{
			raises(corrupt("config", secretValue+": 1"), health.ConfigurationInvalid, "n3/config", "invalid"),
			raises(corrupt("admin_token_file", secretValue), health.ConfigurationInvalid, "n3/admin_token_file", "token"),
		}},
		"secret of a follower": {nodes: 3, start: startBackupWithOwnKey, cells: []cell{
			raises(corrupt("n3", strings.Repeat("6b", 32)), health.ResourceUnusable, "backup/x", "node n3.*key"),
		}},
	})
}

// startIssuer applies an issuer whose keys are served through the site's proxy.
func startIssuer(s *site, _ *shared) {
	key, _, err := ed25519.GenerateKey(nil)
	s.must(err)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, base64.RawURLEncoding.EncodeToString(key))
	}))
	s.t.Cleanup(server.Close)
	s.proxyURL(server.URL)
	s.apply("{kind: issuer, name: x, issuer: 'http://%[1]s', audiences: [gesta], keys: {url: 'http://%[1]s'}}", s.proxy.addr)
}
