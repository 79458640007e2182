package postgres

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestGeneratedColumnsAndUnloggedTablesAreReported(t *testing.T) {
	c := newDatabaseCopy(t, oneItem+`create table sums(id int primary key, twice int generated always as (id * 2) stored);
		create unlogged table scratch(id int primary key)`)
	notes, err := c.connector.Check(t.Context())
	must(t, err)
	for _, name := range []string{"public.sums", "twice", "public.scratch"} {
		if !strings.Contains(strings.Join(notes, "\n"), name) {
			t.Errorf("the check does not report %s: %q", name, notes)
		}
	}
	reader := c.reader().(*tableReader)
	tables, err := reader.Tables(t.Context())
	must(t, err)
	if len(tables) != 2 || len(reader.Uncaptured()) != 1 {
		t.Errorf("got the tables %v and the uncaptured tables %v", tables, reader.Uncaptured())
	}
	for _, def := range tables {
		if note := reader.Omissions(def); strings.Contains(note, "twice") != (def.Name == "sums") {
			t.Errorf("%s has the note %q", def.Name, note)
		}
	}
}

const storedGross = "gross int not null generated always as (price * 2) stored"

// newestGross returns a generated column that is virtual if the server supports that.
func newestGross(sql session) string {
	if versionOf(sql) < 18 {
		return storedGross
	}
	return "gross int generated always as (price * 2) virtual"
}

// acceptsWrites reports whether the server accepts updates and deletes on a table, whose rows it does not change.
func acceptsWrites(t *testing.T, sql session, table string) bool {
	t.Helper()
	var accepted []bool
	for _, statement := range []string{"update %s set price = price + 1", "delete from %s"} {
		_, err := sql.run(t.Context(), "begin; "+fmt.Sprintf(statement, table))
		if code := sqlState(err); err != nil && code != "42P10" && code != "55000" {
			t.Fatal(err)
		}
		run(t, sql, "rollback")
		accepted = append(accepted, err == nil)
	}
	if accepted[0] != accepted[1] {
		t.Fatalf("%s accepts either updates or deletes, want both or neither", table)
	}
	return accepted[0]
}

// A table has a replica identity exactly if the server accepts its updates and deletes while they are published.
func TestIdentityAgreesWithTheServer(t *testing.T) {
	_, sql := database(t)
	identities := []string{
		"",
		"alter table $t replica identity full",
		"alter table $t replica identity nothing",
		"alter table $t replica identity full; alter table sums drop gross",
		"alter table $t drop constraint $t_pkey, replica identity full",
		"create unique index i on $t(id); alter table $t replica identity using index i",
	}
	storedIdentities := []string{ // a virtual column cannot be indexed
		"alter table $t drop constraint $t_pkey, add primary key (id, gross)",
		"create unique index i on $t(id, gross); alter table $t replica identity using index i",
		"create unique index i on $t(id) include (gross); alter table $t replica identity using index i",
	}
	publications := []string{"with (publish_via_partition_root)"}
	if versionOf(sql) >= 18 {
		publications = append(publications, "with (publish_via_partition_root, publish_generated_columns = stored)")
	}
	check := func(column, identity, publication string) {
		// The partition's column numbers differ from its table's.
		for leaf, create := range map[string]string{
			"sums": "create table sums(id int primary key, price int, " + column + ")",
			"part": "create table sums(id int, price int, " + column + ") partition by list (id); " +
				"create table part(" + column + ", price int, id int primary key); alter table sums attach partition part default",
		} {
			setup := create + "; " + strings.ReplaceAll(identity, "$t", leaf) + "; create publication p for table sums " + publication
			run(t, sql, setup+"; insert into sums(id, price) values (1, 1)")
			found, err := sql.query(t.Context(), unidentifiedSQL, "p")
			must(t, err)
			if got, want := len(found) == 0, acceptsWrites(t, sql, "sums"); got != want {
				t.Errorf("%s: has an identity: %v, want %v", setup, got, want)
			}
			run(t, sql, "drop publication p; drop table sums")
		}
	}
	for _, publication := range publications {
		for _, identity := range identities {
			check(newestGross(sql), identity, publication)
		}
		for _, identity := range slices.Concat(identities, storedIdentities) {
			check(storedGross, identity, publication)
		}
	}
	if versionOf(sql) >= 18 { // a column list overrides the option
		for _, publication := range publications {
			check(storedGross, storedIdentities[1], "(id, gross) "+publication)
			check(storedGross, storedIdentities[1], "(id, price) "+publication)
		}
	}
}

// protectUpdates runs the watcher's safeguard once, and returns its warnings.
func (c *databaseCopy) protectUpdates() string {
	w := &watcher{feed: c.feed.(*feed), sql: sessionAt(c.t, c.url)}
	warnings, err := w.protectUpdates(c.t.Context())
	must(c.t, err)
	return strings.Join(warnings, "\n")
}

// checkNotes returns the warnings that applying the source would print.
func (c *databaseCopy) checkNotes() string {
	notes, err := c.connector.Check(c.t.Context())
	must(c.t, err)
	return strings.Join(notes, "\n")
}

// The application's writes succeed and are captured, and the source's advice makes them stream.
func TestGeneratedColumnsDoNotBlockWrites(t *testing.T) {
	url, sql := database(t)
	strict := versionOf(sql) >= 18
	c := newDatabaseCopyAt(t, url, `create table keyed(id int primary key, price int, `+storedGross+`);
		create table keyless(id int, price int, `+newestGross(sql)+`);
		create table parts(id int primary key, price int, `+storedGross+`) partition by list (id);
		create table part partition of parts default;
		create table later(id int primary key, price int); create table later_keyless(id int, price int);
		alter table keyed replica identity full; alter table keyless replica identity full;
		alter table part replica identity full; alter table parts replica identity full;
		alter table later replica identity full; alter table later_keyless replica identity full`)
	tables := []string{"keyed", "keyless", "later", "later_keyless", "parts"}
	each := func(statement string) {
		t.Helper()
		for _, table := range tables {
			c.exec(fmt.Sprintf(statement, table))
		}
		c.expectEqual(tables...)
	}
	each("insert into %s(id, price) values (1, 10), (2, 20)")
	c.exec("alter table later add " + newestGross(sql) + "; alter table later_keyless add " + newestGross(sql))
	c.protectUpdates()
	each("update %[1]s set price = 11 where id = 1; delete from %[1]s where id = 2")
	clear(c.reads)
	each("update %s set price = 12")
	notes := c.checkNotes()
	for _, table := range tables {
		polled := c.reads[table] > 0
		advised := strings.Contains(notes, `alter table "public"."`+table+`" replica identity default`)
		if polled != strict || advised != strict {
			t.Errorf("%s: polled: %v, advised: %v, want %v. The notes are:\n%s", table, polled, advised, strict, notes)
		}
	}

	c.exec(`alter table keyless add primary key (id); alter table later_keyless add primary key (id);
		alter table part replica identity default`)
	each("alter table %s replica identity default")
	clear(c.reads)
	if each("update %s set price = 13"); len(c.reads) > 0 {
		t.Errorf("after the remedy, updates caused the snapshots %v, want none", c.reads)
	}

	// Each of these gets the advice to set replica identity full, unless the server would then reject its writes.
	c.exec(`alter table parts replica identity full; alter table keyless drop constraint keyless_pkey;
		create table indexed(id int not null unique, price int, ` + storedGross + `) partition by list (id);
		alter table indexed replica identity using index indexed_id_key`)
	notes = c.checkNotes()
	for _, advice := range []string{"Set it on each partition", `"keyless" replica identity full`, "PARTITION replica identity full"} {
		if got := strings.Contains(notes, advice); got == strict {
			t.Errorf("the advice %q is given: %v, want %v. The notes are:\n%s", advice, got, !strict, notes)
		}
	}
}

// Release 0.6 published the updates and deletes of every table with REPLICA IDENTITY FULL.
func TestEarlierPublicationIsRepaired(t *testing.T) {
	url, sql := database(t)
	c := newDatabaseCopyAt(t, url, "create table sums(id int primary key, price int, "+storedGross+"); insert into sums values (1, 1)")
	c.close()
	c.exec("alter table sums replica identity full")
	if got, want := acceptsWrites(t, sql, "sums"), versionOf(sql) < 18; got != want {
		t.Fatalf("before the repair, writes succeed: %v, want %v", got, want)
	}
	must(t, c.open())
	c.exec("update sums set price = 2")
	c.expectEqual("sums")
}

// A user's publication is reported if it makes writes fail, is used if it does not, and is never altered.
func TestUserPublicationWithGeneratedColumns(t *testing.T) {
	for name, members := range map[string]string{"listed": "table sums", "all": "all tables"} {
		t.Run(name, func(t *testing.T) {
			url, sql := database(t)
			c := newDatabaseCopyAt(t, url, "create table sums(id int primary key, price int, "+storedGross+`);
				alter table sums replica identity full; insert into sums values (1, 1); create publication p for `+members)
			expectReport := func(want bool) {
				t.Helper()
				c.sync()
				c.protectUpdates()
				fails, reported := !acceptsWrites(t, sql, "sums"), strings.Contains(c.checkNotes(), "fail upstream")
				running := strings.Contains(strings.Join(c.feed.(*feed).warnings, "\n"), "fail upstream")
				if fails != want || reported != want || running != want {
					t.Fatalf("writes fail: %v, the check reports it: %v, the feed: %v; want %v", fails, reported, running, want)
				}
			}
			if expectReport(versionOf(sql) >= 18); versionOf(sql) < 18 {
				return
			}
			c.exec("alter publication p set (publish_generated_columns = stored)")
			expectReport(false)
			clear(c.reads)
			c.exec("update sums set price = 2")
			if c.expectEqual("sums"); len(c.reads) > 0 {
				t.Errorf("an update caused the snapshots %v, want none", c.reads)
			}
			c.exec("alter table sums add net int generated always as (price - 1) virtual")
			expectReport(true)
		})
	}
}
