package postgres

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// pgText appends a row in pgoutput's format.
func pgText(b []byte, values ...string) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(len(values)))
	for _, v := range values {
		b = append(binary.BigEndian.AppendUint32(append(b, 't'), uint32(len(v))), v...)
	}
	return b
}

// BenchmarkTransactions assembles batches from the messages of single-row transactions.
func BenchmarkTransactions(b *testing.B) {
	q := cdc.NewQueue()
	f := &feed{connector: &Connector{}, queue: q}
	c := newSnapshotter(f, newRowEvents(sourceOf("shop", "public.orders")))
	t := txnAssembler{translator: c, bounds: cdc.Bounds{Events: 4096, Bytes: 4 << 20}, emit: func(batch source.Batch, upTo LSN) error {
		_, err := q.Put(b.Context(), batch, uint64(upTo))
		return err
	}}
	relation := append(binary.BigEndian.AppendUint32([]byte{'R'}, 1), "public\x00orders\x00d\x00\x05"...)
	for i, name := range []string{"id", "customer", "total", "at", "note"} {
		key := byte(0)
		if i == 0 {
			key = 1
		}
		relation = append(append(append(relation, key), name...), 0)
		relation = binary.BigEndian.AppendUint64(relation, uint64([]uint32{20, 25, 1700, 1184, 25}[i])<<32)
	}
	if err := t.handle(relation); err != nil {
		b.Fatal(err)
	}
	insert := pgText(append(binary.BigEndian.AppendUint32([]byte{'I'}, 1), 'N'), "1234567", "customer 12", "12.50", "2026-01-31 12:00:00.123456+00",
		strings.Repeat("x", 120))
	begin, commit := make([]byte, 21), make([]byte, 26)
	begin[0], commit[0] = 'B', 'C'
	b.ReportAllocs()
	for n := uint64(1); b.Loop(); n++ {
		binary.BigEndian.PutUint64(begin[1:], n*100)
		binary.BigEndian.PutUint64(commit[2:], n*100)
		binary.BigEndian.PutUint64(commit[10:], n*100+50)
		for _, m := range [][]byte{begin, insert, commit} {
			if err := t.handle(m); err != nil {
				b.Fatal(err)
			}
		}
		batch, err := q.Take(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		q.Confirm(batch.Number)
	}
}
