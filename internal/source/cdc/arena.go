package cdc

const (
	arenaChunkBytes = 64 << 10
	largeData       = arenaChunkBytes / 8 // larger values get their own allocation
	arenaChunkCells = 1024
)

// Arena is an arena for long-lived data. Consecutive rows and events share blocks, which avoids an allocation for
// each.
type Arena struct {
	bytes []byte // the unused rest of the current block
	cells []Cell
}

// Copy returns a copy of data that is allocated in the arena.
func (m *Arena) Copy(data []byte) []byte {
	n := len(data)
	if n > largeData {
		return append(make([]byte, 0, n), data...)
	}
	if len(m.bytes) < n {
		m.bytes = make([]byte, arenaChunkBytes)
	}
	kept := m.bytes[:n:n]
	m.bytes = m.bytes[n:]
	copy(kept, data)
	return kept
}

// Row copies the values of a query result row into the arena, and returns the cells and their total size.
func (m *Arena) Row(values [][]byte) (row []Cell, size int) {
	n := len(values)
	if len(m.cells) < n {
		m.cells = make([]Cell, max(n, arenaChunkCells))
	}
	row, m.cells = m.cells[:n:n], m.cells[n:]
	for i, value := range values {
		if row[i].Kind = Null; value != nil {
			row[i] = Cell{Kind: Text, Text: m.Copy(value)}
			size += len(value)
		}
	}
	return row, size
}
