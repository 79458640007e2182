package mysql

import (
	"errors"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// replicateAs returns a replica whose source connects as the user restricted.
func (d *database) replicateAs(m resource.MySQLSource) *replica {
	r := d.replicate(m)
	r.connector.address.User, r.connector.address.Password = "restricted", "restricted"
	return r
}

// restrict recreates the user restricted with the replication privileges and the given ones.
func (d *database) restrict(privileges ...string) {
	const user = "restricted@'127.0.0.1'"
	d.run("drop user if exists "+user, "create user "+user+" identified by 'restricted'")
	for _, p := range append(privileges, "replication slave, replication client on *.*") {
		d.run("grant " + p + " to " + user)
	}
}

func TestSnapshotNeverOmitsUnreadableColumns(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script("create table items(id int primary key, n int, secret int); insert into items values (1, 1, 1)")
		listed := resource.MySQLSource{Tables: []string{"items"}}
		// The second set of privileges permits SHOW CREATE TABLE.
		for _, privileges := range []string{"select (id, n)", "select (id, n), delete"} {
			d.restrict(privileges + " on items")
			r := d.replicateAs(listed)
			if _, err := r.connector.Check(t.Context()); errs.CodeOf(err) != errs.Invalid {
				t.Errorf("%s: the check returned %v", privileges, err)
			}
			if err := r.tryDrain(); !errors.As(err, new(*source.StopError)) || r.counts["RowRead items"] > 0 {
				t.Errorf("%s: got %v and the events %v, want a stop", privileges, err, r.counts)
			}
			r.close()

			r = d.replicateAs(resource.MySQLSource{})
			if notes, err := r.connector.Check(t.Context()); err != nil || !strings.Contains(strings.Join(notes, ""), d.name+".items") {
				t.Errorf("%s: got the notes %q and the error %v", privileges, notes, err)
			}
			if must(t, r.tryDrain()); r.latest("items") != nil {
				t.Errorf("%s: the pattern captured the table", privileges)
			}
			r.close()
		}

		listed.ExcludeColumns = []string{"items.secret"}
		r := d.replicateAs(listed)
		if must(t, r.tryDrain()); r.counts["RowRead items"] != 1 {
			t.Errorf("with the column excluded, got the events %v", r.counts)
		}
	})
}

func TestLaterSnapshotNeverOmitsUnreadableColumns(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script("create table items(id int primary key, n int, secret int); insert into items values (1, 1, 1)")
		d.restrict("select on items")
		r := d.replicateAs(resource.MySQLSource{Tables: []string{"items"}})
		must(t, r.tryDrain())
		d.run("revoke select on items from restricted@'127.0.0.1'", "grant select (id, n) on items to restricted@'127.0.0.1'")
		d.script("alter table items modify n bigint")
		if err := r.tryDrain(); !errors.As(err, new(*source.StopError)) || r.counts["RowRead items"] != 1 {
			t.Errorf("got %v and the events %v, want a stop", err, r.counts)
		}
	})
}

func TestPatternReportsHiddenTables(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script("create table items(id int primary key); create table hidden(id int primary key)")
		for _, c := range []struct{ privilege, pattern, readable, omitted string }{
			{"select on items", "*", "items", "*"},
			{"select on items", d.name + "*.hidden", "", "hidden"},
			{"select on items", d.name + "*.items", "items", ""},
			{"select on " + quoted(d.name) + ".*", "*", "hidden items", ""},
			{"select on " + quoted(d.name) + ".*", d.name + "*.*", "hidden items", ""},
		} {
			d.restrict(c.privilege)
			r := d.replicateAs(resource.MySQLSource{Tables: []string{c.pattern}})
			r.expectReadable(c.readable, c.omitted)
			if notes, err := r.connector.Check(t.Context()); err != nil || (len(notes) == 0) != (c.omitted == "") {
				t.Errorf("%v: got the notes %q and the error %v", c, notes, err)
			}
		}
	})
}
