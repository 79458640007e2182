package mysql

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// The MySQL outbox table from Debezium's documentation works unchanged. A row becomes an event even if it is deleted
// immediately.
func TestDebeziumOutbox(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table outboxevent(id binary(16) primary key, aggregatetype varchar(255) not null, aggregateid varchar(255) not null, "+
			"type varchar(255) not null, payload json, tenant varchar(20))",
			"insert into outboxevent values (x'01', 'order', '1', 'OrderPlaced', '{}', null)")
		j := d.newLog("outboxevent")
		j.connector.outbox, j.connector.fromEnd = true, true
		j.connector.translate = translatorOf(&resource.Source{Topic: "{aggregatetype}", MySQL: &resource.MySQLSource{Outbox: "outboxevent"}}, d.name)
		must(t, j.open())
		d.run("begin", `insert into outboxevent values (x'5b30857f0bfa48b5ac0b5c64e2807800', 'Order', '7', 'OrderPaid', '{"total": 12.50}', 'acme')`,
			"delete from outboxevent", "commit", "insert into outboxevent values (x'02', 'order', '8', '', null, null)",
			"insert into outboxevent values (x'03', 'order', '9', 'OrderGone', null, null)")
		var got []string
		for len(got) < 3 {
			b, err := j.next()
			must(t, err)
			j.write(b)
			for _, e := range b.Events {
				got = append(got, fmt.Sprintf("%s/%s %s %s %s %v", e.Topic, e.Key, e.Type, e.ID, e.Data, e.Metadata))
			}
		}
		// MySQL stores the number, and MariaDB stores its text
		payload := map[string]string{kindMySQL: `{"total":12.5}`, kindMariaDB: `{"total": 12.50}`}[d.kind]
		if want := `order/7 OrderPaid \x5b30857f0bfa48b5ac0b5c64e2807800 ` + payload + ` map[tenant:acme]`; got[0] != want {
			t.Errorf("got  %s\nwant %s", got[0], want)
		}
		if want := `order/9 OrderGone \x03000000000000000000000000000000  map[]`; got[2] != want {
			t.Errorf("got  %s\nwant %s", got[2], want)
		}

		// A row that is logged as a statement produces no event and cannot be recovered.
		d.run("set binlog_format = STATEMENT", "insert into outboxevent values (x'04', 'order', '9', 'OrderGone', null, null)", "set binlog_format = ROW")
		j.expectGap("an operator must resume")
	})
}

// An outbox's existing rows are emitted first, in order and once each, while new rows are inserted.
func TestOutboxWithExistingRows(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table outbox(id varchar(9) primary key, seq int not null auto_increment unique, aggregatetype varchar(9), aggregateid varchar(9), " +
			"type varchar(9), payload text)")
		insert := "insert into outbox(id, aggregatetype, aggregateid, type) values ('%x', 'order', '%d', 'Placed')"
		const before, all = 1500, 2000
		d.run("begin")
		for i := range before {
			d.run(fmt.Sprintf(insert, 1<<20-i*7, i))
		}
		d.run("commit")
		j := d.newLog("outbox")
		j.connector.outbox, j.connector.orderBy = true, "seq"
		j.connector.translate = translatorOf(&resource.Source{Topic: "{aggregatetype}", MySQL: &resource.MySQLSource{Outbox: "outbox"}}, d.name)
		must(t, j.open())
		done := make(chan struct{})
		go func() {
			defer close(done)
			for i := before; i < all; i++ {
				d.run(fmt.Sprintf(insert, 1<<20-i*7, i))
			}
		}()
		for next := 0; next < all; {
			b, err := j.next()
			must(t, err)
			j.write(b)
			for _, e := range b.Events {
				if e.Key != fmt.Sprint(next) {
					t.Fatalf("got %s instead of %d", e.Key, next)
				}
				next++
			}
			if next%7 == 0 {
				j.close()
				must(t, j.open())
			}
		}
		<-done
	})
}

// The outbox from the reference page behaves as documented.
func TestDocumentedOutbox(t *testing.T) {
	d := databaseOn(t, kindMySQL)
	text, err := os.ReadFile("../../../docs/reference/mysql-source.md")
	must(t, err)
	blocks := strings.Split(string(text), "```sql\n")
	table, _, _ := strings.Cut(blocks[1], "```")
	d.run("create table orders(id int primary key, paid boolean)", strings.TrimSuffix(strings.TrimSpace(table), ";"))
	j := d.newLog("outbox")
	j.connector.outbox, j.connector.fromEnd = true, true
	j.connector.translate = translatorOf(&resource.Source{Topic: "{aggregatetype}", MySQL: &resource.MySQLSource{Outbox: "outbox"}}, d.name)
	must(t, j.open())
	transaction, _, _ := strings.Cut(blocks[2], "```")
	for one := range strings.SplitSeq(strings.TrimSpace(transaction), ";\n") {
		d.run(strings.TrimSuffix(one, ";"))
	}
	for {
		b, err := j.next()
		must(t, err)
		if len(b.Events) == 0 {
			continue
		}
		if e := b.Events[0]; len(b.Events) != 1 || e.Topic != "order" || e.Key != "7" || e.Type != "OrderPaid" || string(e.Data) != `{"total":12.5}` {
			t.Errorf("%+v", b.Events)
		}
		return
	}
}

// Accepting a gap in the binlog keeps the rows around it, and does not cover a later gap.
func TestOutboxContinuesAfterAcceptedGap(t *testing.T) {
	for name, script := range map[string]string{
		"swapped":   "create table staged like items; rename table items to away, staged to items; drop table away",
		"statement": "set binlog_format = STATEMENT; insert into items values (0); set binlog_format = ROW",
	} {
		t.Run(name, func(t *testing.T) {
			d := databaseOn(t, kindMariaDB)
			d.run("create table items(id int primary key)")
			r := d.replicate(resource.MySQLSource{Tables: []string{"items"}})
			r.connector.outbox, r.connector.fromEnd = true, true
			must(t, r.tryDrain())
			for round := 1; round <= 2; round++ {
				d.script("insert into items values (1);" + script + "; insert into items values (2); delete from items")
				if err := r.tryDrain(); !cdc.IsGap(err) {
					t.Fatalf("got %v, want a gap", err)
				}
				r.checkpoint["resume"] = resumeAccept
				must(t, r.tryDrain())
				r.expectStreamed(2 * round)
			}
		})
	}
}

// The server sorts these rows by id, but compares them in the opposite order. The feed restarts after every commit.
func TestOutboxOrderedByLongStringsResumes(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script(`create table items(id int primary key, k blob not null);
			insert into items with recursive n(i) as (select 1 union all select i + 1 from n where i < 7)
			select i, concat(repeat('x', 2000), 9 - i) from n`)
		j := d.newLog("items")
		j.connector.outbox, j.connector.orderBy, j.connector.bounds.Events = true, "k", 3
		must(t, j.open())
		ids := map[string]bool{}
		for done := false; !done; {
			b, err := j.next()
			must(t, err)
			j.write(b)
			for _, e := range b.Events {
				if ids[e.Key] {
					t.Fatalf("row %q is repeated", e.Key)
				}
				ids[e.Key] = true
			}
			if done = len(ids) > 0 && strings.Contains(string(b.Patch), `"unread":false`); len(b.Events) > 0 {
				j.close()
				must(t, j.open())
			}
		}
		if len(ids) != 7 {
			t.Errorf("got %d of 7 rows", len(ids))
		}
	})
}
