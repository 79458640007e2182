package postgres

import (
	"bytes"
	"encoding/binary"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// FuzzStream runs sequences of pgoutput messages through decoding, transaction assembly and both translators.
func FuzzStream(f *testing.F) {
	const separator = "\xff\xfe\xfd"
	files, err := filepath.Glob("testdata/pgoutput-*")
	must(f, err)
	var relation []byte
	for _, m := range recorded(f, files[0]) {
		if m[0] == msgRelation {
			relation = m
		}
		if len(m) < 1000 {
			f.Add(bytes.Join([][]byte{relation, m}, []byte(separator)))
		}
	}
	keyedByJSON := "R\x00\x00\x00\x01public\x00t\x00d\x00\x01\x01id\x00\x00\x00\x00\x72\x00\x00\x00\x00" + separator
	f.Add(pgText([]byte(keyedByJSON+"I\x00\x00\x00\x01N"), ""))
	f.Add(pgText([]byte(keyedByJSON+"D\x00\x00\x00\x01N"), "1"))
	spec := sourceOf("shop", "t")
	f.Fuzz(func(_ *testing.T, stream []byte) {
		for _, to := range []translator{newRowEvents(spec), &cdc.Outbox{Source: spec, Database: databaseOf(spec.Postgres)}} {
			t := txnAssembler{translator: to, bounds: cdc.Bounds{Events: 2, Bytes: 1 << 20},
				emit: func(source.Batch, LSN) error { return nil }}
			for m := range bytes.SplitSeq(stream, []byte(separator)) {
				if t.handle(m) != nil {
					break
				}
			}
		}
	})
}

func TestMalformedRowNamesTableAndColumn(t *testing.T) {
	d := decoder{relations: map[uint32]*Relation{1: orders()}}
	row := pgText(append(binary.BigEndian.AppendUint32([]byte{msgInsert}, 1), 'N'), "1", "text", "12.50")
	err := d.decode(row[:len(row)-1], &message{})
	if err == nil || !strings.Contains(err.Error(), "public.Orders: column total") {
		t.Fatalf("got %v", err)
	}
}
