package importcmd

import (
	"bufio"
	"encoding/binary"
	"errors"
	"hash/maphash"
	"io"
	"sync"
)

// tally counts strings by their 64-bit hashes. It is an open-addressing hash table in a scratchFile, so its memory use
// is bounded. It is safe for concurrent use.
type tally struct {
	seed maphash.Seed

	mu          sync.Mutex
	table       *scratchFile
	slots, used uint64
}

// tallySlot holds a hash, which is 0 in a free slot, and a count.
type tallySlot [16]byte

func (s *tallySlot) hash() uint64 { return binary.LittleEndian.Uint64(s[:]) }

// newTally returns an empty tally that moves to a file when it outgrows the given number of bytes.
func newTally(memory int) *tally {
	return &tally{seed: maphash.MakeSeed(), table: &scratchFile{limit: memory}, slots: 1024}
}

// add adds delta to the count of s, and returns the previous count. A count does not fall below 0.
func (t *tally) add(s string, delta int64) (int64, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	hash := max(1, maphash.String(t.seed, s))
	slot, offset, err := t.find(hash)
	count := int64(binary.LittleEndian.Uint64(slot[8:]))
	if err != nil || count == 0 && delta <= 0 {
		return 0, err
	}
	if slot.hash() == 0 {
		t.used++
	}
	binary.LittleEndian.PutUint64(slot[:], hash)
	binary.LittleEndian.PutUint64(slot[8:], uint64(max(0, count+delta)))
	if _, err = t.table.WriteAt(slot[:], offset); err == nil && 2*t.used > t.slots {
		err = t.grow()
	}
	return count, err
}

// find returns the slot of a hash, or the free slot in which it belongs. Slots beyond the end of the table are free.
func (t *tally) find(hash uint64) (slot tallySlot, offset int64, err error) {
	for i := hash; ; i++ {
		slot, offset = tallySlot{}, int64(i%t.slots)*int64(len(slot))
		if _, err := t.table.ReadAt(slot[:], offset); err != nil && !errors.Is(err, io.EOF) {
			return slot, 0, err
		}
		if slot.hash() == 0 || slot.hash() == hash {
			return slot, offset, nil
		}
	}
}

// grow doubles the number of slots.
func (t *tally) grow() error {
	old := t.table
	defer old.close()
	slots := bufio.NewReader(io.NewSectionReader(old, 0, int64(t.slots)*int64(len(tallySlot{}))))
	t.table, t.slots = &scratchFile{limit: old.limit}, 2*t.slots
	var slot tallySlot
	for {
		if _, err := io.ReadFull(slots, slot[:]); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if slot.hash() == 0 {
			continue
		}
		_, offset, err := t.find(slot.hash())
		if err == nil {
			_, err = t.table.WriteAt(slot[:], offset)
		}
		if err != nil {
			return err
		}
	}
}

// close discards the counts.
func (t *tally) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.table.close()
}
