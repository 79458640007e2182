package client

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// generatedResult is the model for QueryResult.add. It converts a message that the generated code has decoded.
func generatedResult(m *gestav1.QueryResponse) (r QueryResult, valid bool) {
	r = QueryResult{Columns: columnsOf(m.GetColumns()), Position: m.GetPosition(), Warnings: m.GetWarnings()}
	r.WarningCodes = m.GetWarningCodes()
	r.Typed = m.GetTyped()
	for _, row := range m.GetRows() {
		if len(row.GetValues()) != len(r.Columns) {
			return r, false
		}
		values := make([]any, len(r.Columns))
		for i, v := range row.GetValues() {
			switch v := v.GetKind().(type) {
			case *gestav1.Value_Text:
				values[i] = v.Text
			case *gestav1.Value_Integer:
				values[i] = v.Integer
			case *gestav1.Value_Real:
				values[i] = v.Real
			case *gestav1.Value_Boolean:
				values[i] = v.Boolean
			case *gestav1.Value_Timestamp:
				values[i] = v.Timestamp.AsTime()
			case *gestav1.Value_Decimal:
				values[i] = Decimal(v.Decimal)
			case *gestav1.Value_Json:
				values[i] = json.RawMessage(v.Json)
			case *gestav1.Value_Blob:
				values[i] = v.Blob
			}
		}
		r.Rows = append(r.Rows, values)
	}
	return r, true
}

// randomResponse returns a response with every kind of value, and with fields that a newer server might add.
func randomResponse(random *rand.Rand) *gestav1.QueryResponse {
	text := func() string { return strings.Repeat("é", []int{0, 1, 5, 64}[random.IntN(4)]) }
	extend := func(m proto.Message) {
		if random.IntN(4) == 0 {
			m.ProtoReflect().SetUnknown([]byte{13 << 3, 1, 14<<3 | 1, 1, 2, 3, 4, 5, 6, 7, 8, 15<<3 | 2, 1, 0})
		}
	}
	m := &gestav1.QueryResponse{Complete: random.IntN(2) == 0, Position: text(), Typed: random.IntN(2) == 0}
	extend(m)
	for range random.IntN(3) {
		m.Warnings = append(m.Warnings, text())
		m.WarningCodes = append(m.WarningCodes, text())
	}
	for range random.IntN(5) {
		m.Columns = append(m.Columns, &gestav1.Column{Name: text(), Type: text(), KeyOf: text()})
	}
	for range random.IntN(4) {
		row := &gestav1.Row{}
		for range m.Columns {
			n := int64(random.Uint64()) >> random.IntN(64)
			v := []*gestav1.Value{
				{}, {Kind: &gestav1.Value_Text{Text: text()}}, {Kind: &gestav1.Value_Integer{Integer: n}},
				{Kind: &gestav1.Value_Real{Real: math.Float64frombits(uint64(n))}}, {Kind: &gestav1.Value_Boolean{Boolean: n < 0}},
				{Kind: &gestav1.Value_Timestamp{Timestamp: timestamppb.New(time.Unix(0, n))}}, {Kind: &gestav1.Value_Decimal{Decimal: text()}},
				{Kind: &gestav1.Value_Json{Json: text()}}, {Kind: &gestav1.Value_Blob{Blob: []byte(text())}},
			}[random.IntN(9)]
			extend(v)
			row.Values = append(row.Values, v)
		}
		extend(row)
		m.Rows = append(m.Rows, row)
	}
	return m
}

func TestQueryResultMatchesGeneratedDecoder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		whole, err := proto.Marshal(randomResponse(random))
		if err != nil {
			t.Fatal(err)
		}
		for _, response := range [][]byte{whole, whole[:random.IntN(len(whole)+1)]} {
			m := new(gestav1.QueryResponse)
			malformed := proto.Unmarshal(response, m) != nil
			want, valid := generatedResult(m)
			var got QueryResult
			complete, err := got.add(response)
			if (err != nil) != (malformed || !valid) {
				t.Fatalf("%x: got the error %v", response, err)
			}
			if err == nil && (complete != m.GetComplete() || !cmp.Equal(want, got, cmpopts.EquateNaNs(), cmpopts.EquateEmpty())) {
				t.Fatalf("%x:\n got %v, %t\nwant %v", response, got, complete, m)
			}
		}
		if len(whole) > 0 { // corruption must not cause a panic
			whole[random.IntN(len(whole))] = byte(random.Uint32())
			_, _ = new(QueryResult).add(whole)
		}
	}
}
