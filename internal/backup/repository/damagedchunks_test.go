package repository

import "testing"

// The entries up to 23 cannot be repaired, so the span must exclude the later ones once they have been uploaded again.
func TestDamagedChunksOmitRepairedEntries(t *testing.T) {
	damaged := Chunk{Span: Span{First: 17, Last: 54}}
	damaged.Damaged = true
	for _, c := range []struct{ first, last, want uint64 }{{55, 62, 54}, {24, 53, 54}, {54, 54, 53}, {24, 54, 23}, {18, 54, 17}} {
		chain := &Chain{Chunks: []Chunk{damaged, {Span: Span{First: c.first, Last: c.last}}}}
		if got := chain.DamagedChunks(); len(got) != 1 || got[0].First != 17 || got[0].Last != c.want {
			t.Errorf("with an intact chunk from %d to %d: got %+v, want one span from 17 to %d", c.first, c.last, got, c.want)
		}
	}
}
