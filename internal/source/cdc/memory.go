package cdc

const (
	memoryStep = 64 << 10
	largeData  = memoryStep / 8 // gets memory of its own
	cellsStep  = 1024
)

// Memory holds what stays. What comes together shares it, so that a row or an event costs no allocation of its own.
type Memory struct {
	bytes []byte // what is left
	cells []Cell
}

// Keep copies data to where it stays.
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

// Row keeps the values of a row that a query has found, and counts their bytes.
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
