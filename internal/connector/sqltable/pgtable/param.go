package pgtable

import "encoding/binary"

// Param is an encoded parameter value and its type. With OID 0, the server infers the type.
type Param struct {
	Value  []byte
	OID    uint32
	Binary bool
}

// The OIDs of parameter types.
const (
	oidText, oidTexts = 25, 1009
)

// Text returns a parameter of type text.
func Text(s string) Param { return Param{Value: []byte(s), OID: oidText} }

// TextArray builds a text[] parameter in binary format. Elements may be NULL.
type TextArray struct {
	values []byte
	count  int
}

// Add appends an element.
func (t *TextArray) Add(s string) {
	t.values = append(binary.BigEndian.AppendUint32(t.values, uint32(len(s))), s...)
	t.count++
}

// AddNull appends NULL.
func (t *TextArray) AddNull() {
	t.values = binary.BigEndian.AppendUint32(t.values, ^uint32(0))
	t.count++
}

// Param returns the array as a parameter.
func (t *TextArray) Param() Param {
	head := make([]byte, 0, 20+len(t.values))
	dimensions := 1
	if t.count == 0 {
		dimensions = 0
	}
	for _, n := range []int{dimensions, 1, oidText} {
		head = binary.BigEndian.AppendUint32(head, uint32(n))
	}
	if t.count > 0 {
		head = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(head, uint32(t.count)), 1)
	}
	return Param{Value: append(head, t.values...), OID: oidTexts, Binary: true}
}
