package mysql

import (
	"fmt"
	"testing"
)

// undone returns a script that inserts rows and rolls them back, in such a way that they remain in the binlog.
// With GTIDs, MySQL refuses it.
func undone(values string) string {
	return "savepoint s; insert into items values " + values + "; insert into logged values (1); rollback to s;"
}

func TestAcceptRollbackOfCapturedRows(t *testing.T) {
	for name, first := range map[string]string{"partial": "insert into items values (%d);", "whole": "do %d;"} {
		t.Run(name, func(t *testing.T) {
			forEachMode(t, []string{kindMariaDB}, func(_ *testing.T, d *database, r *replica) {
				d.run("create table logged(id int) engine = MyISAM")
				for round := range 2 { // accepting covers the second transaction, but not the second round
					for id := 2 * round; id < 2*round+2; id++ {
						d.script("begin;" + fmt.Sprintf(first, id) + undone("(11), (12), (13), (14)") +
							fmt.Sprintf("insert into items values (%d); commit", 100+id))
					}
					r.acceptGap("rolled back")
				}
				r.expectStreamed(4*(3+1), `"id":100`, `"id":103`) // each has one full part and its last row
			})
		})
	}
}

// One rollback precedes the split, and the other returns exactly to it.
func TestRollbackOfUncapturedRowsIsNoGap(t *testing.T) {
	forEachMode(t, []string{kindMariaDB}, func(t *testing.T, d *database, r *replica) {
		d.script("create table logged(id int) engine = MyISAM; begin; insert into items values (1);" + undone("(11)") +
			"insert into items values (2), (3), (4), (5), (6);" + undone("(12)") + "insert into items values (7); commit")
		r.closeAfterPart()
		must(t, r.tryDrain())
		r.expectStreamed(7, `"id":7`)
	})
}
