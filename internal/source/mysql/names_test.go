package mysql

import "testing"

// The binlog has each statement in the character set of the client that sent it.
func TestNamesInOtherCharacterSets(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		for charset, names := range map[string][2]string{
			"utf8mb4": {"заказы 1", "заказы 1"}, "latin1": {"größe", "gr\xf6\xdfe"}, "sjis": {"表", "\x95\x5c"},
		} {
			d.run("create table "+quoted(names[0])+"(id int primary key)", "insert into "+quoted(names[0])+" values (1)")
			j := d.newLog(names[0])
			must(t, j.open())
			j.readUntil("R " + names[0] + " >1")
			d.run("set names "+charset, "truncate `"+names[1]+"`", "set names utf8mb4")
			j.readUntil("T " + names[0] + " >")
			j.close()
		}
	})
}
