package process

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/journal"
	"github.com/gesta-db/gesta/test/cosjournal"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestJournalImportSurvivesKill kills a Chief of State journal import and its target server in turn. Every event must end
// up in the log exactly once, at the right revision.
func TestJournalImportSurvivesKill(t *testing.T) {
	testkit.Long(t, "kills processes repeatedly")
	testkit.Chaos(t)
	if runtime.GOOS == "windows" {
		t.Skip("requires SIGKILL")
	}
	database, err := servers.StartPostgres()
	servers.Require(t, err)
	defer database.Stop()
	db, err := pgx.Connect(t.Context(), database.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close(context.Background())
	made, err := cosjournal.New(t.Context(), db, "public", cosjournal.LatestVersion)
	if err == nil {
		err = made.Populate(t.Context(), 500, 20)
	}
	if err != nil {
		t.Fatal(err)
	}
	from := chiefofstate.Journal{Host: db.Config().Host, Port: int(db.Config().Port), Database: "postgres",
		Schema: "public", User: "postgres"}
	bin, data, addr := testbin.Gesta(t), filepath.Join(t.TempDir(), "data"), testkit.FreeAddr(t)
	s := serve(t, bin, data, "--grpc", addr)
	c, err := client.New(client.Options{Addrs: []string{addr}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	run := func() *exec.Cmd {
		cmd := exec.Command(bin, "import-journal", "--addr", addr)
		cmd.Env = append(os.Environ(), "COS_DB_HOST="+from.Host, fmt.Sprintf("COS_DB_PORT=%d", from.Port))
		return cmd
	}
	for round, arrived := range []uint64{1, 1500, 3000, 5000} {
		cmd := run()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		awaitEvents(t, c, arrived)
		if round%2 == 1 { // kill the server; the import waits for it
			s.end(t, os.Kill)
			s = serve(t, bin, data, "--grpc", addr)
			awaitEvents(t, c, arrived+100)
		}
		_ = cmd.Process.Kill() // it may have exited already
		_ = cmd.Wait()
	}
	if out, err := run().CombinedOutput(); err != nil || !strings.Contains(string(out), "verified against snapshots") {
		t.Fatalf("%v\n%s", err, out)
	}
	checkSameEvents(t, from, c)
}

// awaitEvents waits until the entity topic has at least n events.
func awaitEvents(t *testing.T, c *client.Client, n uint64) {
	t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for timeout := time.After(2 * time.Minute); ; {
		if there, err := c.Topic(t.Context(), chiefofstate.Topic); err == nil && there.Events >= n {
			return
		}
		select {
		case <-tick.C:
		case <-timeout:
			t.Fatalf("timed out waiting for %d events", n)
		}
	}
}

// checkSameEvents compares the events of every entity with the journal's.
func checkSameEvents(t *testing.T, from chiefofstate.Journal, c *client.Client) {
	t.Helper()
	j, err := journal.Open(t.Context(), from)
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	want := map[string][]string{}
	if err := j.Rows(t.Context(), 0, nil, func(r *journal.Row) error {
		want[r.Entity] = append(want[r.Entity], fmt.Sprintf("%d %x", r.Revision, r.GetEvent().GetValue()))
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	r := c.Read(t.Context(), client.TopicScope(chiefofstate.Topic), client.ReadOptions{})
	defer r.Close()
	for {
		e, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		due := want[e.Key]
		if is := fmt.Sprintf("%d %x", e.Revision, e.Data); len(due) == 0 || due[0] != is {
			t.Fatalf("%s: the next event is %.100s, want %.100s", e.Key, is, due)
		}
		if want[e.Key] = due[1:]; len(due) == 1 {
			delete(want, e.Key)
		}
	}
	if len(want) > 0 {
		t.Errorf("events are missing for %d entities", len(want))
	}
}
