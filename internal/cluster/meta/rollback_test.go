package meta

import "testing"

func TestKeepsRollback(t *testing.T) {
	for name, c := range map[string]struct {
		first   Shard
		current uint32
		lowest  uint32 // the lowest level whose adoption prevents a rollback
	}{
		"created by 0.4 or earlier":  {Shard{}, 2, 3},
		"upgraded to level 9":        {Shard{}, 9, 10},
		"created by 0.5":             {Shard{CompressByDefault: true}, 2, 10},
		"created by 0.5, at level 9": {Shard{CompressByDefault: true}, 9, 10},
		"upgraded to level 10":       {Shard{CompressByDefault: true}, 10, 11},
		"created with level 10":      {Shard{CompressByDefault: true, CreatedLevel: 10}, 2, 11},
	} {
		s := newState()
		s.Feature = c.current
		c.first.Number = firstShard
		// The second placement comes from an older leader, which omits the fields that it does not know.
		for _, placement := range []Shard{c.first, {Number: firstShard}} {
			if err := s.putShard(&placement, 0, nil); err != nil {
				t.Fatal(err)
			}
			for level := range c.lowest + 2 {
				if got, want := s.keepsRollback(level), level >= c.lowest; got != want {
					t.Errorf("%s: keepsRollback(%d) = %v, want %v", name, level, got, want)
				}
			}
		}
	}
}
