package compat

import (
	"encoding/binary"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestStoredLevel9 opens a data directory in which the release stored packed segments, history, claims, an ownership
// and an audit log. The current code must return what the release did, and each feature must keep working.
func TestStoredLevel9(t *testing.T) {
	testkit.Slow(t, "waits for an erasure")
	t.Parallel()
	forEachReleaseThat(t, release.hasDeployments, func(t *testing.T, r release) {
		t.Parallel()
		was := r.read(t, "level9-stored.json")
		s := openLevel9(t, r, current(t), inProcess)
		compareSession(t, was, s)
		useLevel9(t, r, s)
		s.stopAndCheck(t)
	})
}

// TestRestoredLevel9 does the same with the release's backup of that directory.
func TestRestoredLevel9(t *testing.T) {
	testkit.Slow(t, "restores a backup")
	t.Parallel()
	forEachReleaseThat(t, release.hasDeployments, func(t *testing.T, r release) {
		t.Parallel()
		was := r.read(t, "level9-restored.json")
		s := openRestored(t, r.path("level9-backup.tar.gz"), current(t), inProcess, "latest")
		compareSession(t, was, s)
		useLevel9(t, r, s)
		s.stopAndCheck(t)
	})
}

func openLevel9(t *testing.T, r release, server, program string) *session {
	dir := r.unpack(t, "level9.tar.gz")
	if !isFirstSegmentPacked(t, dir) {
		t.Fatal("the first segment of the recorded directory is not packed")
	}
	s := openSession(t, server, program, dir, smallSegments...)
	// Without a handler, claims cannot be computed again, so these are the stored ones.
	s.mustPlay([]exchange{command("unique wait sums")})
	s.serveTallies()
	expectQuery(t, dial(t, s.p.grpc), "", "select amount from sums_history order by _from", "[[1] [2] [12]]")
	return s
}

// isFirstSegmentPacked reports whether the segment with the first shard's oldest events has the compressed format.
func isFirstSegmentPacked(t *testing.T, dir string) bool {
	const versionOffset, packedVersion = 8, 4
	segments, err := fs.Glob(os.DirFS(dir), "data/shards/0001/*.seg")
	if err != nil || len(segments) == 0 {
		t.Fatalf("no segments in %s: %v", dir, err)
	}
	f, err := os.Open(filepath.Join(dir, segments[0]))
	must(t, err)
	defer f.Close()
	var version uint32
	must(t, binary.Read(io.NewSectionReader(f, versionOffset, 4), binary.LittleEndian, &version))
	return version == packedVersion
}

// useLevel9 checks the stored data of each feature, and changes it. Each step builds on the last.
func useLevel9(t *testing.T, r release, s *session) {
	c := dial(t, s.p.grpc)
	var past string
	r.decode(t, "level9-past.json", &past)
	useStoredHistory(t, s, c, past)
	useStoredCapture(t, r, c, past)
	useStoredClaims(t, c)
	useStoredOwnership(t, s, c, past)
	useStoredAuditLog(t, c)
	expectQuery(t, c, "", "select data ->> 'city' from events where topic = 'parcels'", "[[Oslo]]")
}

func useStoredHistory(t *testing.T, s *session, c *client.Client, past string) {
	s.mustPlay([]exchange{command(`append account/ann Paid {"amount":"1"}`)})
	const balances = "select key, amount, author from balances order by key"
	expectQuery(t, c, past, balances, "[[ann 100.25 token:analyst] [bob 20.55 anonymous]]")
	expectQuery(t, c, "", balances, "[[ann 71.25 anonymous]]")
	expectQuery(t, c, "", "select amount from balances_history order by _from", "[[100.25] [20.55] [70.25] [71.25]]")
	expectQuery(t, c, past, "select amount from sums order by key", "[[1] [2]]")
}

func useStoredCapture(t *testing.T, r release, c *client.Client, past string) {
	const items = "select name, price from items order by name"
	expectQuery(t, c, "", items, "[[pen 1.75]]")
	expectQuery(t, c, "", "select name, price from items_history order by _from", "[[pen 1.25] [ink 20.75] [pen 1.75]]")
	if r.hasBuilds() {
		expectQuery(t, c, past, items, "[[ink 20.75] [pen 1.25]]")
	} else {
		expectUnrecordedPast(t, c, past)
	}
}

func useStoredClaims(t *testing.T, c *client.Client) {
	for _, step := range []struct {
		what, key string
		n         int
		rejected  bool
	}{
		{"a value claimed in a packed segment", "cid", 1, true},
		{"a value claimed in the active segment", "cid", 12, true},
		{"a value released before the upgrade", "cid", 2, false},
		{"a value claimed after the upgrade", "dan", 2, true},
		{"an unused value", "ann", 100, false},
		{"a value released after the upgrade", "dan", 1, false},
	} {
		_, err := tally.Send(t.Context(), c, step.key, add{step.n}, step.what)
		if !step.rejected && err != nil {
			t.Errorf("claiming %s: %v", step.what, err)
		}
		if step.rejected && client.CodeOf(err) != client.CodeRejected {
			t.Errorf("claiming %s: got %v, want a rejection", step.what, err)
		}
	}
}

func useStoredOwnership(t *testing.T, s *session, c *client.Client, past string) {
	const streams = "select distinct key from events " +
		"where topic in ('account', 'reviews', 'visits') and type != 'gesta.deleted' order by key"
	expectQuery(t, c, "", streams, "[[ann] [bob] [r-1] [r-2] [v-1]]")
	s.mustPlay(eraseCustomer("ann"))
	expectQuery(t, c, "", streams, "[[bob] [r-2]]")
	expectQuery(t, c, past, "select key from balances", "[[bob]]")
}

func eraseCustomer(id string) []exchange {
	return []exchange{
		command("erase --yes --now --owner customer/" + id),
		jsonCommand("erasures --owner customer/" + id).until(`"state": ?"erased"`),
	}
}

// useStoredAuditLog finds the erasures from before and after the upgrade, and tries to forge a record.
func useStoredAuditLog(t *testing.T, c *client.Client) {
	expectQuery(t, c, "", "select data ->> 'target' from events where topic = 'audit' and type = 'Requested' "+
		"and data ->> 'operation' like 'Owners.%' order by offset", "[[customer/cid] [customer/ann]]")
	_, err := c.Append(t.Context(), client.Append{Topic: "audit", Key: "a", Events: []client.Event{{Type: "Requested"}}})
	if client.CodeOf(err) != client.CodeForbidden {
		t.Errorf("appending to the audit log: got %v, want forbidden", err)
	}
}

// expectQuery checks the rows of a query at a past point, or in the present if at is empty.
func expectQuery(t *testing.T, c *client.Client, at, sql, want string) {
	t.Helper()
	result, err := c.Query(t.Context(), client.Query{SQL: sql, At: at})
	must(t, err)
	if got := fmt.Sprint(result.Rows); got != want {
		t.Errorf("%s: got %s, want %s", strings.TrimSpace(at+" "+sql), got, want)
	}
}
