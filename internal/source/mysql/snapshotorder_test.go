package mysql

import (
	"slices"
	"testing"
)

// Tables that are always due again must not keep the others from their first snapshot.
func TestSnapshotsAreScheduledFairly(t *testing.T) {
	f := &feed{connector: &Connector{}, merger: newMerger(gtids{}), tracked: map[string]trackedTable{}}
	f.connector.tables = []tableName{{"d", "z"}, {"d", "y"}}
	f.checkpoint.Tables = map[string]*tableState{"d.done": {}}
	want := []string{"d.z", "d.y", "d.a", "d.b", "d.c"}
	for _, name := range want {
		f.checkpoint.Tables[name] = &tableState{NeedsSnapshot: true}
	}
	var got []string
	for range 2 * len(want) {
		name, _ := f.nextSnapshot()
		got = append(got, name)
	}
	if !slices.Equal(got, slices.Repeat(want, 2)) {
		t.Errorf("the tables were read in the order %v", got)
	}
}
