package postgres

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source"
)

// partitionedTable returns the statements that create a table with a TOAST value in each row. root and low are the
// replica identities of the table and of one partition, which has another column order. The second partition has FULL.
func partitionedTable(name, root, low string) string {
	return strings.ReplaceAll(`
		create table $t(p int, id int, code int not null, n int, big text, primary key (p, id)) partition by list (p);
		create table $t_low(big text, n int, code int not null, id int not null, p int not null);
		create unique index $t_low_code on $t_low(p, code);
		create unique index $t_low_wide on $t_low(p, id, code);
		alter table $t attach partition $t_low for values in (1);
		create table $t_high partition of $t for values in (2);
		create unique index $t_code on $t(p, code);
		alter table $t alter big set storage external;
		alter table $t replica identity `+root+`;
		alter table $t_low replica identity `+low+`;
		alter table $t_high replica identity full;
		insert into $t select i % 2 + 1, i, i, 0, repeat('x', 3000) from generate_series(1, 10) i;`, "$t", name)
}

// partitionChanges makes each kind of change in both partitions of a partitionedTable.
const partitionChanges = `update %[1]s set n = n + 1;
	update %[1]s set id = id + 100 where id in (1, 2);
	update %[1]s set code = code + 100 where id in (3, 4);
	update %[1]s set p = 3 - p where id in (5, 6);
	delete from %[1]s where id in (7, 8)`

func TestPartitionIdentities(t *testing.T) {
	const byCode, lowByCode = "using index $t_code", "using index $t_low_code"
	setup, polled := "", map[string]bool{}
	for i, root := range []string{"default", "full", "nothing", byCode} {
		for j, low := range []string{"default", "full", "using index $t_low_wide", lowByCode} {
			name := fmt.Sprintf("t%d%d", i, j)
			setup += partitionedTable(name, root, low)
			polled[name] = root == byCode && low == "default" || root != byCode && low == lowByCode
		}
	}
	c := newDatabaseCopy(t, setup)
	clear(c.reads)
	for name := range polled {
		c.exec(fmt.Sprintf(partitionChanges, name))
	}
	updates := map[string]int{}
	must(t, c.drainInto(func(b source.Batch) {
		c.take(b)
		for _, e := range b.Events {
			if strings.Contains(string(e.Data), "null") || e.Type == tabledef.ChangeRefused {
				t.Errorf("got %.150s, want a row without NULL", lineOf(e))
			}
			var data struct{ Before map[string]any }
			must(t, json.Unmarshal(e.Data, &data))
			if e.Topic == "t10" && data.Before["p"] == 2.0 && len(data.Before) != 5 {
				t.Errorf("got %.150s, want the complete old row", lineOf(e))
			}
			if e.Type == tabledef.RowUpdated {
				updates[e.Topic]++
			}
		}
	}))
	c.expectEqual()
	for name, want := range polled {
		read, warned := c.reads[name] > 0, c.hasWarning(name+" has a partition whose replica identity")
		if read != want || warned != want {
			t.Errorf("%s: snapshot %v and warning %v, want %v", name, read, warned, want)
		}
		if updates[name] < 10 {
			t.Errorf("%s has %d updates, want at least 10", name, updates[name])
		}
	}
}

// The identity that counts is the one at the time of the change, which the catalog no longer shows.
func TestPartitionIdentityRestoredBetweenChecks(t *testing.T) {
	c := newDatabaseCopy(t, partitionedTable("a", "full", "full")+partitionedTable("b", "full", "full")+
		partitionedTable("keyless", "full", "full")+`alter table keyless drop constraint keyless_pkey;
		drop index keyless_code`)
	identities := map[string]string{"a": "default", "b": "using index b_low_code", "keyless": "using index keyless_low_wide"}
	for name, identity := range identities {
		alter := "alter table " + name + "_low replica identity "
		c.exec(alter + identity + ";" + fmt.Sprintf(partitionChanges, name) + ";" + alter + "full")
	}
	c.expectEqual()
}

// A deletion that awaited the next poll is not lost when the table stops being polled.
func TestPartitionIdentityCorrectedBeforePoll(t *testing.T) {
	c := newDatabaseCopy(t, partitionedTable("a", "default", "using index a_low_code"))
	c.exec("delete from a where id = 2; insert into a values (1, 11, 11)")
	c.until(func() bool { return len(c.rows["a"]) == 11 })
	c.exec("alter table a_low replica identity default")
	c.expectEqual()
}

const keylessPartitioned = `create table notes(p int, n int) partition by list (p); alter table notes replica identity full;`

func TestNewPartitionWarning(t *testing.T) {
	c := newDatabaseCopy(t, keylessPartitioned+`create table keyed(p int primary key) partition by list (p);
		create table deferred(p int primary key deferrable) partition by list (p);
		create table indexed(p int not null unique) partition by list (p);
		alter table indexed replica identity using index indexed_p_key`)
	notes, err := c.connector.Check(t.Context())
	must(t, err)
	for name, want := range map[string]bool{"notes": true, "keyed": false, "deferred": true, "indexed": true} {
		if got := strings.Contains(strings.Join(notes, "\n"), "new partition of public."+name); got != want {
			t.Errorf("%s: warning %v, want %v", name, got, want)
		}
	}
	c.exec(`create table one partition of notes for values in (1); alter table one replica identity full |
		insert into notes values (1, 0) | update notes set n = 1`)
	if c.expectEqual(); len(c.reads) > 0 {
		t.Errorf("the remedy caused the snapshots %v, want none", c.reads)
	}
}

// The watcher limits a table to inserts, and the table regains its identity before the tables are next compared.
func TestIdentityRestoredAfterLimitToInserts(t *testing.T) {
	c := newDatabaseCopy(t, keylessPartitioned)
	c.exec("create table one partition of notes for values in (1); insert into notes values (1, 0)")
	w := &watcher{feed: c.feed.(*feed), sql: sessionAt(t, c.url)}
	_, err := w.protectUpdates(t.Context())
	must(t, err)
	c.exec("alter table one replica identity full | update notes set n = 1")
	c.expectEqual()
}
