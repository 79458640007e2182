package process

import (
	"context"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

// sourceFixture is a server with a source, together with the source's upstream database.
type sourceFixture struct {
	*server
	t   *testing.T
	bin string
	db  *pgx.Conn
	log *client.Client
}

func newSourceFixture(t *testing.T) *sourceFixture {
	t.Helper()
	database, err := servers.StartPostgres("wal_level=logical")
	servers.Require(t, err)
	t.Cleanup(database.Stop)
	db, err := pgx.Connect(t.Context(), database.URL)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close(context.Background()) })
	change(t, db, "create table orders (id int primary key, changes int)")
	change(t, db, "insert into orders values (1, 1)")
	bin := testbin.Gesta(t)
	s := serve(t, bin, filepath.Join(t.TempDir(), "data"))
	apply(t, bin, s.addr, strings.Replace(shopSource, "URL", database.URL, 1))
	c, err := client.New(client.Options{Addrs: []string{s.addr}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return &sourceFixture{server: s, t: t, bin: bin, db: db, log: c}
}

// run runs a gesta command and returns its output.
func (c *sourceFixture) run(args ...string) string {
	c.t.Helper()
	out, err := exec.Command(c.bin, append(args, "--addr", c.addr)...).CombinedOutput()
	if err != nil {
		c.t.Fatalf("gesta %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// types returns the types of the ingested events, without their "Row" prefix.
func (c *sourceFixture) types() string {
	c.t.Helper()
	r := c.log.Read(c.t.Context(), client.TopicScope("shop"), client.ReadOptions{})
	defer r.Close()
	var all []string
	for {
		e, err := r.Next()
		if err != nil {
			return strings.Join(all, " ")
		}
		all = append(all, strings.TrimPrefix(e.Type, "Row"))
	}
}

func (c *sourceFixture) waitUntil(want string) {
	c.t.Helper()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for timeout := time.After(time.Minute); c.types() != want; {
		select {
		case <-tick.C:
		case <-timeout:
			c.t.Fatalf("the log has %s, want %s\n%s", c.types(), want, c.run("sources", "describe", "shop"))
		}
	}
}

// awaitDescription waits until the source's description contains all the given strings.
func (c *sourceFixture) awaitDescription(want ...string) {
	c.t.Helper()
	testkit.Eventually(c.t, "the source reports "+strings.Join(want, " and "), func() bool {
		got := c.run("sources", "describe", "shop")
		return !slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(got, text) })
	})
}

// TestManagedSource pauses, resumes, resyncs and deletes a source through the CLI, and checks the log and the database
// after each step.
func TestManagedSource(t *testing.T) {
	c := newSourceFixture(t)
	c.waitUntil("Read")
	c.awaitDescription("streaming") // a row that is inserted during the snapshot can have two events
	change(t, c.db, "insert into orders select i, 1 from generate_series(2, 4) i")
	if got := c.run("sources", "pause", "--drain", "shop"); !strings.Contains(got, "paused shop") {
		t.Error(got)
	}
	if got := c.types(); got != "Read Inserted Inserted Inserted" {
		t.Errorf("after the pause the log has %s", got)
	}
	change(t, c.db, "update orders set changes = 2 where id = 1")
	if got := c.run("sources", "list"); !strings.Contains(got, "paused") {
		t.Error(got)
	}
	c.run("sources", "resume", "shop")
	c.waitUntil("Read Inserted Inserted Inserted Updated")
	c.run("sources", "resync", "shop")
	c.waitUntil("Read Inserted Inserted Inserted Updated Read Read Read Read")
	c.awaitDescription("running", "streaming")
	if got := c.run("delete", "source", "shop"); !strings.Contains(got, "dropped") {
		t.Error(got)
	}
	left := 0
	if err := c.db.QueryRow(t.Context(), "select (select count(*) from pg_replication_slots) + (select count(*) from pg_publication)").Scan(&left); err != nil || left > 0 {
		t.Errorf("%d slots or publications remain in the database, %v", left, err)
	}
}

// dropSlot pauses the source, drops its replication slot, and inserts an order that the source therefore misses.
func (c *sourceFixture) dropSlot(id int) {
	c.t.Helper()
	c.run("sources", "pause", "--drain", "shop") // an incomplete snapshot would continue later, and read the order
	testkit.Eventually(c.t, "the server releases the slot", func() bool {
		_, err := c.db.Exec(c.t.Context(), "select pg_drop_replication_slot(slot_name) from pg_replication_slots")
		return err == nil
	})
	change(c.t, c.db, "insert into orders values ($1, 1)", id)
}

// TestLostSlot drops a source's replication slot. The source must report the gap, and the operator can either resync or
// confirm that nothing was lost.
func TestLostSlot(t *testing.T) {
	c := newSourceFixture(t)
	c.waitUntil("Read")
	c.dropSlot(2)
	c.run("sources", "resume", "shop")
	c.awaitDescription("gesta sources resync shop")
	c.run("sources", "resync", "shop")
	c.waitUntil("Read Read Read")
	c.dropSlot(3)
	c.run("sources", "resync", "shop") // the request is kept until the source is resumed
	c.run("sources", "resume", "shop")
	c.waitUntil("Read Read Read Read Read Read")
	c.dropSlot(4)
	c.run("sources", "resume", "--accept-history", "shop")
	c.awaitDescription("streaming")
	change(t, c.db, "insert into orders values (5, 1)")
	c.waitUntil("Read Read Read Read Read Read Inserted")
}

func TestConfirmingExclusionsDoesNotAcceptAGap(t *testing.T) {
	c := newSourceFixture(t)
	c.waitUntil("Read")
	c.dropSlot(2)
	c.run("sources", "resume", "--confirm-exclusions", "shop")
	c.awaitDescription("gesta sources resync shop")
	c.run("sources", "resync", "shop")
	c.waitUntil("Read Read Read")
}
