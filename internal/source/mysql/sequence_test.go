package mysql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// Without gtid_strict_mode, each local statement on a MariaDB replica takes a sequence number that the primary uses
// again. The test writes such a binlog by setting the server ID and sequence number of each transaction.
func TestRepeatedSequenceNumbers(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	d.run("set global gtid_strict_mode = OFF")
	t.Cleanup(func() { d.run("set global gtid_strict_mode = ON", resetStatements[kindMariaDB]) })
	j := d.startStreaming("id int primary key, n int")
	random, primary, highest, id := rand.New(rand.NewPCG(1, 2)), 0, 0, 0
	// next makes the following transaction a local or a replicated one, and returns an unused row ID.
	next := func(on *database, local bool) int {
		server, number := 8, highest+1
		if !local {
			primary++
			server, number = 9, primary
		}
		highest = max(highest, number)
		on.run(fmt.Sprintf("set gtid_domain_id = 5, server_id = %d, gtid_seq_no = %d", server, number))
		id++
		return id
	}
	var want []string
	insert := func(local bool, image string) {
		d.run("set binlog_row_image = " + image)
		d.run(fmt.Sprintf("insert into items(id) values (%d)", next(d, local)))
		want = append(want, fmt.Sprintf("I items >%d,n", id))
	}
	x := &database{DB: connect(t, d.url), t: t}
	x.run("use " + quoted(d.name))
	insert(false, "FULL")
	for round := range 30 {
		stopped, held := random.IntN(2) == 0, 0
		if stopped {
			j.close()
		}
		if round%5 == 4 {
			held = next(x, false)
			x.run("xa start 'x'", fmt.Sprintf("insert into items(id) values (%d)", held), "xa end 'x'", "xa prepare 'x'")
		}
		for range 1 + random.IntN(4) {
			insert(random.IntN(3) == 0, []string{"FULL", "MINIMAL"}[random.IntN(2)])
		}
		if stopped {
			must(t, j.open())
		}
		j.readUntil(want[len(want)-1])
		if held != 0 {
			j.close()
			highest++ // the session cannot set a number until it has committed, so it gets the next one
			primary = highest
			x.run("xa commit 'x'")
			want = append(want, fmt.Sprintf("I items >%d,n", held))
			must(t, j.open())
			j.readUntil(want[len(want)-1])
		}
		if round%3 == 2 { // a snapshot finishes at any position
			next(d, random.IntN(2) == 0)
			d.run("alter ignore table items force")
			j.readUntil("R items >1,n")
			j.read("items")
		}
	}
	got := slices.DeleteFunc(j.lines(), func(line string) bool { return !strings.HasPrefix(line, "I") })
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
