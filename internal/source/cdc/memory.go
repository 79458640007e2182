package cdc

const (
	memoryStep = 64 << 10
	largeData  = memoryStep / 8 // larger values get their own allocation
	cellsStep  = 1024
)

// Memory is an arena for long-lived data. Consecutive rows and events share blocks, which avoids an allocation for
// each.
type Memory struct {
	bytes []byte // the unused rest of the current block
	cells []Cell
}

// Keep returns a copy of data that is allocated in the arena.
func (m *Memory) Keep(data []byte) []byte {
	n := len(data)
	if n > largeData {
		return append(make([]byte, 0, n), data...)
	}
	if len(m.bytes) < n {
		m.bytes = make([]byte, memoryStep)
	}
	kept := m.bytes[:n:n]
	m.bytes = m.bytes[n:]
	copy(kept, data)
	return kept
}

// Row copies the values of a query result row into the arena, and returns the cells and their total size.
func (m *Memory) Row(values [][]byte) (row []Cell, size int) {
	n := len(values)
	if len(m.cells) < n {
		m.cells = make([]Cell, max(n, cellsStep))
	}
	row, m.cells = m.cells[:n:n], m.cells[n:]
	for i, value := range values {
		if row[i].Kind = Null; value != nil {
			row[i] = Cell{Kind: Text, Text: m.Keep(value)}
			size += len(value)
		}
	}
	return row, size
}
