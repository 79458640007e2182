package mysql

import "testing"

const serverUUID, other = "3e11fa47-71ca-11e1-9e33-c80aa9429562", "4e11fa47-71ca-11e1-9e33-c80aa9429562"

func set(t testing.TB, text string, mariadb bool) gtids {
	t.Helper()
	s, err := readGTIDs(text, mariadb)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestGTIDs(t *testing.T) {
	for _, text := range []string{"", serverUUID + ":1-5", serverUUID + ":1-5:7," + other + ":3", serverUUID + ":1-5," + serverUUID + ":blue:1-2:4"} {
		if got := set(t, text, false).String(); got != text {
			t.Errorf("%s becomes %s", text, got)
		}
	}
	if got := set(t, serverUUID+":1-5:blue:1-2:4:red:9,\n"+other+":3", false).String(); got != serverUUID+":1-5,"+serverUUID+":blue:1-2:4,"+serverUUID+":red:9,"+other+":3" {
		t.Error(got)
	}
	if got := set(t, "0-1-270,2-7-3", true).String(); got != "0-1-270,2-7-3" {
		t.Error(got)
	}
	for _, wrong := range []string{"x:1-", serverUUID + ":1-a"} {
		if _, err := readGTIDs(wrong, false); err == nil {
			t.Errorf("%s was parsed without an error", wrong)
		}
	}
}

// Sequence numbers can be added in any order and may leave holes.
func TestGTIDsAreAdded(t *testing.T) {
	s := set(t, serverUUID+":1-5", false)
	for _, n := range []uint64{6, 9, 8, 3, 11} {
		s.add(gtid{sourceID: serverUUID, number: n})
	}
	s.add(gtid{sourceID: other, number: 4})
	if got := s.String(); got != serverUUID+":1-6:8-9:11,"+other+":4" {
		t.Error(got)
	}
	for n, there := range map[uint64]bool{1: true, 6: true, 7: false, 8: true, 10: false, 11: true, 12: false} {
		if s.has(gtid{sourceID: serverUUID, number: n}) != there {
			t.Errorf("%d: %v", n, !there)
		}
	}
	m := set(t, "0-1-270", true)
	m.add(gtid{sourceID: "0", server: 2, number: 272})
	if got := m.String(); got != "0-2-272" || !m.has(gtid{sourceID: "0", server: 1, number: 270}) {
		t.Error(got)
	}
	next := gtid{sourceID: "0", server: 1, number: 271} // the primary reuses a number that its replica has taken
	if m.has(next) {
		t.Errorf("%s has %s", m, next)
	}
	if m.add(next); m.String() != "0-1-271" || !set(t, "0-2-272", true).within(m) {
		t.Error(m)
	}
}

func TestGTIDsAreCompared(t *testing.T) {
	for _, c := range []struct{ some, others, left string }{
		{serverUUID + ":1-5", serverUUID + ":1-5", ""},
		{serverUUID + ":1-5", serverUUID + ":2-3", serverUUID + ":1:4-5"},
		{serverUUID + ":1-5:7", serverUUID + ":4-9", serverUUID + ":1-3"},
		{serverUUID + ":1-5", other + ":1-5", serverUUID + ":1-5"},
		{"", serverUUID + ":1", ""},
		{serverUUID + ":1-9", serverUUID + ":1-4:6-9", serverUUID + ":5"},
	} {
		some, others := set(t, c.some, false), set(t, c.others, false)
		if left := some.minus(others).String(); left != c.left || some.within(others) != (c.left == "") {
			t.Errorf("%s without %s is %s", c.some, c.others, left)
		}
	}
	if left := set(t, "0-1-5", true).without(gtid{sourceID: "0", number: 9}).String(); left != "0-1-5" {
		t.Error(left)
	}
}
