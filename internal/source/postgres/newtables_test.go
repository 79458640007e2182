package postgres

import (
	"errors"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

func TestNewTableWithExcludedColumnName(t *testing.T) {
	const setup = `create table users(id int primary key, ssn text) partition by range (id);
		create table users_2024 partition of users default; insert into users values (1, 'secret');
		create table initial(id int primary key, ssn text); create schema archive;`
	const detach = "alter table users detach partition users_2024"
	for name, c := range map[string]struct {
		entry   string
		steps   []string
		confirm bool
	}{
		"detached":       {"users.ssn", []string{detach}, true},
		"pattern":        {"users*.ssn", []string{detach}, false},
		"column renamed": {"users.ssn", []string{"alter table users rename ssn to tin", detach}, true},
		"unselected name": {"users.ssn", []string{
			"alter table users set schema archive; create table users(id int constraint new_key primary key, ssn text)", "select", "select",
			"alter table users_2024 rename to part; alter table archive.users rename to users_2024; alter table archive.users_2024 set schema public",
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			db := newDatabaseCopy(t, setup, func(s *resource.Source) { s.Postgres.ExcludeColumns = []string{c.entry} })
			for i, step := range c.steps {
				db.close()
				if db.exec(step); i < len(c.steps)-1 {
					db.sync()
				}
			}
			if c.confirm {
				if err := db.open(); !errors.As(err, new(*source.StopError)) {
					t.Fatalf("got %v, want a stop", err)
				}
				db.checkpoint["confirm_exclusions"] = true
			}
			db.sync()
			db.close()
			db.sync()
			if def := db.definition("users_2024"); def == nil || (len(def.Columns) == 2) != c.confirm {
				t.Errorf("the new table is defined as %+v", def)
			}
		})
	}
}
