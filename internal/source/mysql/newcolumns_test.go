package mysql

import (
	"errors"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

func TestNewTableWithExcludedColumnName(t *testing.T) {
	const hide = "create table _users_gho like users; rename table users to _users_del, _users_gho to users;"
	for name, c := range map[string]struct {
		script       string
		down, resync bool
	}{
		"streaming": {script: hide + "rename table _users_del to backup"},
		"down":      {script: hide + "rename table _users_del to backup", down: true},
		"dropped":   {script: hide + "rename table _users_del to backup; update backup set id = 2; drop table backup", down: true},
		"replaced":  {script: hide + "drop table items; rename table _users_del to items", down: true},
		"resync":    {script: "rename table users to customers", down: true, resync: true},
	} {
		t.Run(name, func(t *testing.T) {
			d := databaseOn(t, kindMariaDB)
			d.script(`create table users(id int primary key, Password text); insert into users values (1, 'secret');
				create table initial like users; create table items(id int primary key)`)
			r := d.replicate(resource.MySQLSource{ExcludeColumns: []string{"users.password"}})
			if r.converge(); c.down {
				r.close()
			}
			if d.script(c.script); c.resync {
				r.checkpoint["resume"] = resumeResync
			}
			for range 2 { // a retry must stop too
				if err := r.tryDrain(); !errors.As(err, new(*source.StopError)) {
					t.Fatalf("got %v, want a stop", err)
				}
			}
			if lines := strings.Join(r.lines(), "\n"); strings.Contains(lines, "secret") {
				t.Fatalf("the log has an excluded value:\n%s", lines)
			}
			r.checkpoint["confirm_exclusions"] = true
			must(t, r.tryDrain())
			d.run("create table later(id int primary key, password text)")
			if err := r.tryDrain(); !errors.As(err, new(*source.StopError)) {
				t.Fatalf("got %v, want the confirmation not to cover a later table", err)
			}
		})
	}
}

func TestExcludedColumnPattern(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	r := d.replicate(resource.MySQLSource{ExcludeColumns: []string{"users*.password"}})
	r.converge()
	d.script("create table users_1(id int primary key, password text); insert into users_1 values (1, 'secret')")
	if r.converge(); strings.Contains(strings.Join(r.lines(), "\n"), "secret") {
		t.Error("the log has an excluded value")
	}
}
