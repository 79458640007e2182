package client

import (
	"encoding/binary"
	"encoding/json"
	"iter"
	"math"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/wire"
)

// resultDecoder decodes a QueryResponse straight into Go values. The generated message would take several allocations
// and a reflective call for each value. The result does not alias the input.
type resultDecoder struct{ malformed bool }

// fields yields the fields of a message. For a 64-bit field, it also sets Value.
func (d *resultDecoder) fields(b []byte) iter.Seq[wire.Field] {
	return func(yield func(wire.Field) bool) {
		for len(b) > 0 {
			var f wire.Field
			rest, ok := f.Next(b)
			if !ok {
				d.malformed = true
				return
			}
			if f.Type == protowire.Fixed64Type {
				f.Value = binary.LittleEndian.Uint64(b[len(b)-len(rest)-8:])
			}
			if b = rest; !yield(f) {
				return
			}
		}
	}
}

// addResponse is like add, but fails if the server may have answered a query of the past for the present.
func (r *QueryResult) addResponse(request *gestav1.QueryRequest, response []byte) (complete bool, err error) {
	r.Started = request.GetStrict() // only a started client sets it
	complete, err = r.add(response)
	if err == nil && request.GetAt() != "" && r.At == "" {
		return false, &Error{Code: CodeUnsupported, Message: "the node does not support queries of the past; upgrade it"}
	}
	return complete, err
}

// add appends the rows of an encoded QueryResponse, and reports whether it is the last of its result.
func (r *QueryResult) add(response []byte) (complete bool, err error) {
	var d resultDecoder
	first, hasColumns := len(r.Rows), r.Columns != nil
	for f := range d.fields(response) {
		switch {
		case f.Is(1, wire.Bytes) && !hasColumns:
			r.Columns = append(r.Columns, d.column(f.Bytes))
		case f.Is(2, wire.Bytes):
			r.Rows = append(r.Rows, d.row(f.Bytes, len(r.Columns)))
		case f.Is(3, wire.Varint):
			complete = f.Value != 0
		case f.Is(4, wire.Bytes):
			r.Position = string(f.Bytes)
		case f.Is(5, wire.Bytes):
			r.Warnings = append(r.Warnings, string(f.Bytes))
		case f.Is(6, wire.Bytes):
			r.WarningCodes = append(r.WarningCodes, string(f.Bytes))
		case f.Is(7, wire.Varint):
			r.Typed = f.Value != 0
		case f.Is(8, wire.Bytes):
			r.At = string(f.Bytes)
		}
	}
	for _, row := range r.Rows[first:] {
		d.malformed = d.malformed || len(row) != len(r.Columns)
	}
	if d.malformed {
		return false, &Error{Code: CodeInternal, Message: "the server sent a malformed query result"}
	}
	return complete, nil
}

func (d *resultDecoder) column(b []byte) (c Column) {
	for f := range d.fields(b) {
		switch {
		case f.Is(1, wire.Bytes):
			c.Name = string(f.Bytes)
		case f.Is(2, wire.Bytes):
			c.Type = string(f.Bytes)
		}
	}
	return c
}

func (d *resultDecoder) row(b []byte, columns int) []any {
	values := make([]any, 0, columns)
	for f := range d.fields(b) {
		if f.Is(1, wire.Bytes) {
			values = append(values, d.value(f.Bytes))
		}
	}
	return values
}

func (d *resultDecoder) value(b []byte) (v any) {
	for f := range d.fields(b) {
		switch {
		case f.Is(1, wire.Bytes):
			v = string(f.Bytes)
		case f.Is(2, wire.Varint):
			v = protowire.DecodeZigZag(f.Value)
		case f.Is(3, protowire.Fixed64Type):
			v = math.Float64frombits(f.Value)
		case f.Is(4, wire.Varint):
			v = f.Value != 0
		case f.Is(5, wire.Bytes):
			v = d.timestamp(f.Bytes)
		case f.Is(6, wire.Bytes):
			v = Decimal(f.Bytes)
		case f.Is(7, wire.Bytes):
			v = append(json.RawMessage{}, f.Bytes...)
		case f.Is(8, wire.Bytes):
			v = append([]byte{}, f.Bytes...)
		}
	}
	return v
}

func (d *resultDecoder) timestamp(b []byte) time.Time {
	var seconds, nanos int64
	for f := range d.fields(b) {
		switch {
		case f.Is(1, wire.Varint):
			seconds = int64(f.Value)
		case f.Is(2, wire.Varint):
			nanos = int64(f.Value)
		}
	}
	return time.Unix(seconds, nanos).UTC()
}
