package tabular

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
)

// read returns the rows as JSON, separated by spaces. An error is written as its line and its first remedy.
func read(input string, o Options) string {
	describe := func(err error) string {
		var e *Error
		if !errors.As(err, &e) || len(e.Remedies) == 0 {
			return err.Error()
		}
		return strings.TrimSpace(fmt.Sprintf("%d:%s %s", e.Line, e.Remedies[0].Flag, e.Remedies[0].Value))
	}
	table, err := Open(strings.NewReader(input), int64(len(input)), o)
	if err != nil {
		return describe(err)
	}
	if len(table.Ambiguities) > 0 {
		return describe(table.Ambiguities[0])
	}
	var out []string
	for rows := table.Rows(); ; {
		switch row, err := rows.Next(); {
		case errors.Is(err, io.EOF):
			return strings.Join(out, " ")
		case err != nil:
			out = append(out, describe(err))
		default:
			out = append(out, string(row.JSON))
		}
	}
}

func encode(e encoding.Encoding, text string) string {
	encoded, err := e.NewEncoder().String(text)
	if err != nil {
		panic(err)
	}
	return encoded
}

const plain = "id,name,sum\n007,Zoë,1234.5\n008,Ann,-2\n"

// dialects are ways to save the table in plain.
var dialects = []string{
	plain,
	"\ufeff\"id\",\"name\",\"sum\"\r\n\"007\",\"Zoë\",\"1,234.5\"\r\n008,Ann,-2",
	strings.ReplaceAll(plain, "\n", "\r"),
	strings.ReplaceAll(plain, ",", " | "),
	strings.ReplaceAll(plain, "\n", ",,\n") + ",,,,\n \n",
	"id,name,sum\n007,Zoë,1234.5,\n\n008, \"Ann\",−2,\n",
	"sep=;\nid;name;sum\n007;Zoë;1.234,5\n008;Ann;-2\n",
	"Sales, 2024\n\nid;name;sum\n007;Zoë;1\u00a0234,5\n008;Ann;-2\n",
	"Report,,\nBy Ann,,\nid,name,sum\n=\"007\",Zoë,1'234.5\n=\"008\",Ann,-2\n",
	encode(charmap.Windows1252, plain),
	encode(utf16LE, "\ufeff"+strings.ReplaceAll(plain, ",", "\t")),
	encode(utf16BE, plain),
	encode(wideMarks[0].encoding, "\ufeff"+plain),
}

func TestDialects(t *testing.T) {
	const want = `{"id":"007","name":"Zoë","sum":1234.5} {"id":"008","name":"Ann","sum":-2}`
	for _, input := range dialects {
		if got := read(input, Options{}); got != want {
			t.Errorf("%q: %s", input, got)
		}
	}
}

func TestLayouts(t *testing.T) {
	for _, c := range []struct {
		input   string
		options Options
		want    string
	}{
		{"a,b\n\"x\r\ny\",\"\"\"\"\nz\n", Options{}, `{"a":"x\ny","b":"\""} 4:--pad-rows`},
		{"a,b\nz\n", Options{PadRows: true}, `{"a":"z","b":null}`},
		{"a\tb\n\t3.5\" disk\n", Options{}, `{"a":null,"b":"3.5\" disk"}`},
		{"a,b\n\"x\",3\" y\nx,y\n", Options{}, `2:--quotes none {"a":"x","b":"y"}`},
		{"a,b\nx,\"y\nx,y\nx,y\n", Options{}, `2:--quotes none`},
		{"a,b\nx,\"y\n", Options{Quotes: "none"}, `{"a":"x","b":"\"y"}`},
		{"a,b\nx,y\nx,y,z\nx,y,\na,b\n", Options{}, `{"a":"x","b":"y"} 3:--delimiter CHAR 4:--delimiter CHAR 5:--on-error skip`},
		{"a,a,a_2,a\n1,2,3,4\n", Options{}, `{"a":1,"a_3":2,"a_2":3,"a_4":4}`},
		{"a,a\n1,2\n", Options{Types: map[string]Type{"a": Text}}, `0:--names NAME,...`},
		{",a,b\n0,x,y\n", Options{}, `{"column_1":0,"a":"x","b":"y"}`},
		{"a;b,c\nx;1,5\n", Options{}, `0:--delimiter ,`},
		{"a;b,c\nx;1,5\n", Options{Delimiter: ';'}, `{"a":"x","b,c":1.5}`},
		{"a\tb,c\nx\ty,z\n", Options{LikelyDelimiter: '\t'}, `{"a":"x","b,c":"y,z"}`},
		{"a\nx\ny;z\n", Options{}, `{"a":"x"} {"a":"y;z"}`},
		{"name\nDoe, Jo\nRoe, Al\n", Options{}, `0:--skip-lines 0`},
		{"From,Ann\na,b,c\n1,2,3\n", Options{}, `0:--skip-lines 0`},
		{"From,\"Ann\na,b,c\n1,2,3\n", Options{SkipLines: new(1)}, `{"a":1,"b":2,"c":3}`},
		{"x,1\ny,2\n", Options{}, `1:--no-header`},
		{"x,1\n", Options{NoHeader: true, Names: []string{"a"}}, `{"a":"x","column_2":1}`},
		{"a,2024\nx,1\n", Options{SkipLines: new(0)}, `{"a":"x","2024":1}`},
		{"a,b\nx,1\nTotal,1\n", Options{}, `3:--skip-footer 1`},
		{"a,b\nx,1\nTotal,1\n\n", Options{SkipFooter: new(1)}, `{"a":"x","b":1}`},
		{"a,b\n x ,y\n", Options{KeepSpaces: true}, `{"a":" x ","b":"y"}`},
		{"a,b\n", Options{}, ``},
		{"\n", Options{}, `the file has no rows`},
		{encode(charmap.Windows1251, "a\nИван\n"), Options{}, `2:--encoding NAME`},
		{encode(charmap.Windows1251, "a\nИван\n"), Options{Encoding: "cp1251"}, `{"a":"Иван"}`},
		{encode(charmap.Windows1250, "a\nMałgorzata\n"), Options{}, `2:--encoding NAME`},
		{encode(charmap.Macintosh, "a\nMüller\n"), Options{}, `2:--encoding NAME`},
		{encode(japanese.ShiftJIS, "a\n山田\n"), Options{}, `2:--encoding NAME`},
		{"a\né\n\xe9\n", Options{}, `3:--encoding NAME`},
		{"a\né\n\xe9\n", Options{Encoding: "utf-8"}, `{"a":"é"} 3:--encoding NAME`},
		{"a;b;c\n1,5;1.250;x\n", Options{}, `{"a":1.5,"b":1250,"c":"x"}`},
		{"a;b;c\n1.5;1.250;x\n", Options{}, `2:--decimal .`},
		{"id,price,sizes\na,1.250,\"38,40\"\nb,3.500,\"40,42\"\n", Options{}, `2:--decimal .`},
		{"price,sizes\n1.250,\"38,40\"\n", Options{Decimal: "."}, `{"price":1.250,"sizes":"38,40"}`},
		{"a,b\n\"1,250\",\"38,40\"\n", Options{}, `2:--decimal .`},
		{"lat\tfee\n52.520\t1,50\n", Options{}, `2:--decimal .`},
		{"lat,fee\n52.520,1.50\n", Options{}, `{"lat":52.520,"fee":1.50}`},
		{"id\tb\n1\tabc\n2\t\"efg\n3\thij\n4\t36\"\n5\tok\n", Options{}, `3:--quotes none`},
		{"a\tb\tc\nx\t\"\ty\n\nx\t\"\ty\n", Options{}, `2:--quotes none`},
		{"a\tb\nx\t\"y\nz\t6\"\n", Options{Quotes: "none"}, `{"a":"x","b":"\"y"} {"a":"z","b":"6\""}`},
		{"a\tb\nx\t\"y\nz\t6\"\n", Options{Quotes: "double"}, `{"a":"x","b":"y\nz\t6"}`},
		{"a\tb\nx\t\"y\nz\"\n", Options{}, `{"a":"x","b":"y\nz"}`},
		{"id,,\na,Ann,x\nb,Bob,p\n", Options{}, `0:--skip-lines 0`},
		{"id,,\na,Ann,x\nb,Bob,p\n", Options{Names: []string{"id", "name", "city"}}, `0:--skip-lines 0`},
		{"id,,\na,Ann,x\nb,Bob,5\n", Options{Names: []string{"id", "name", "city"}}, `0:--skip-lines 0`},
		{"id,,\na,Ann,x\n", Options{Names: []string{"id", "name", "city"}, SkipLines: new(0)}, `{"id":"a","name":"Ann","city":"x"}`},
		{"a,b\n1/31/2024,2/1/2024\n", Options{}, `{"a":"2024-01-31","b":"2024-02-01"}`},
		{"day\n45366\n", Options{}, `2:--column day=serial-date`},
	} {
		if got := read(c.input, c.options); got != c.want {
			t.Errorf("%q:\ngot  %s\nwant %s", c.input, got, c.want)
		}
	}
}

func TestColumnTypes(t *testing.T) {
	typed := func(typ Type) Options { return Options{Types: map[string]Type{"V": typ}} }
	for _, c := range []struct {
		values  string // separated by |
		options Options
		want    string
	}{
		{"1|+2|.5|1.50|1.5E+03|12,34,567", Options{}, `1 2 0.5 1.50 1.5E+03 1234567`},
		{"1,234|0,5", Options{}, `1.234 0.5`},
		{"1,234|2", Options{}, `2:--decimal .`},
		{"1,234|2", Options{Decimal: "."}, `1234 2`},
		{"1,5|1.5", Options{}, `2:--column v=text`},
		{"1,5|1.5|1,234", typed(Number), `4:--decimal .`},
		{"1|2|n/a", Options{}, `4:--column v=text`},
		{"1|n/a", Options{Nulls: []string{"n/a"}}, `1 null`},
		{"(1)|2-|007|x", typed(Number), `-1 -2 7 5:--null x`},
		{"1|012", Options{}, `"1" "012"`},
		{"1|9007199254740993", Options{}, `"1" "9007199254740993"`},
		{"+4915112345678", Options{}, `"+4915112345678"`},
		{"555 123 456", Options{}, `"555 123 456"`},
		{"192.168.100.200", Options{}, `"192.168.100.200"`},
		{"1E5|1.2.24|$5", Options{}, `"1E5" "1.2.24" "$5"`},
		{"1.23457E+15", Options{}, `2:--column v=number`},
		{"TRUE|false", Options{}, `true false`},
		{"01/02/2024", Options{}, `2:--date-order dmy`},
		{"01/02/2024|13/02/2024", Options{}, `"2024-02-01" "2024-02-13"`},
		{"01/02/2024 12:05 AM", Options{DateOrder: "mdy"}, `"2024-01-02T00:05:00"`},
		{"01.02.2024|2024/3/4|5-Jan-2024|May 6, 2024", Options{}, `"2024-02-01" "2024-03-04" "2024-01-05" "2024-05-06"`},
		{"2024-01-02 03:04:05.60+01|2024-01-02T03:04:05Z", Options{}, `"2024-01-02T03:04:05.60+01:00" "2024-01-02T03:04:05Z"`},
		{"2024-01-02|2023-02-29", Options{}, `3:--column v=text`},
		{"1/31/24", Options{}, `2:--date-order mdy`},
		{"1/31/29|1/31/30", Options{DateOrder: "mdy"}, `"2029-01-31" "1930-01-31"`},
		{"45366|45366.75", typed(SerialDate), `"2024-03-15" "2024-03-15T18:00:00"`},
		{strings.Repeat("1|", 2*sampleRecords) + "01", Options{}, strings.Repeat(`"1" `, 2*sampleRecords) + `"01"`},
	} {
		c.options.Delimiter = '\t'
		got := read("v\n"+strings.ReplaceAll(c.values, "|", "\n"), c.options)
		if got = strings.NewReplacer(`{"v":`, "", "}", "").Replace(got); got != c.want {
			t.Errorf("%.80s:\ngot  %.200s\nwant %.200s", c.values, got, c.want)
		}
	}
}

func TestInferencesAreNoted(t *testing.T) {
	const input = "Title\n\na,a\n\xe9,$5\nx,\"y\nz,6\"\n"
	table, err := Open(strings.NewReader(input), int64(len(input)), Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"--encoding", "--skip-lines", "--names", "currency", "lines 5 to 6"} {
		if !strings.Contains(strings.Join(table.Notes, "\n"), want) {
			t.Errorf("no note mentions %s: %q", want, table.Notes)
		}
	}
}

func TestRecordSizeIsBounded(t *testing.T) {
	input := "a,b\nx,\"" + strings.Repeat("y", maxRecordBytes+1<<16)
	if _, err := Open(strings.NewReader(input), int64(len(input)), Options{Encoding: "utf-8", Delimiter: ',', Quotes: "double"}); err == nil || !strings.Contains(err.Error(), "4 MiB") {
		t.Errorf("got %v", err)
	}
}

// FuzzOpen checks that any input either fails with an Error or yields one valid object or skippable error per row.
func FuzzOpen(f *testing.F) {
	for _, input := range dialects {
		f.Add([]byte(input))
	}
	f.Add([]byte("a,a,\n1/2/2024 3:04 PM,TRUE,1e+5\n"))
	f.Fuzz(func(t *testing.T, input []byte) {
		table, err := Open(bytes.NewReader(input), int64(len(input)), Options{})
		if err != nil {
			if !errors.As(err, new(*Error)) {
				t.Fatal(err)
			}
			return
		}
		rows := table.Rows()
		for range table.RowCount {
			row, err := rows.Next()
			var e *Error
			if errors.As(err, &e) && e.Skippable {
				continue
			}
			var object map[string]json.RawMessage
			if err != nil || !utf8.Valid(row.JSON) || json.Unmarshal(row.JSON, &object) != nil || len(object) != len(table.Columns) {
				t.Fatalf("%s, %v", row.JSON, err)
			}
		}
		if _, err := rows.Next(); !errors.Is(err, io.EOF) {
			t.Fatalf("after the last row: %v", err)
		}
	})
}

// FuzzCells checks that the cells that encoding/csv writes are read back unchanged.
func FuzzCells(f *testing.F) {
	f.Add("a\n\"b\"", " ;,\t")
	f.Fuzz(func(t *testing.T, a, b string) {
		if !utf8.ValidString(a) || !utf8.ValidString(b) || strings.ContainsAny(a+b, "\r\x00=") {
			t.Skip()
		}
		var input bytes.Buffer
		want := []string{"x", a, b}
		if err := csv.NewWriter(&input).WriteAll([][]string{{"k", "a", "b"}, want}); err != nil {
			t.Fatal(err)
		}
		table, err := Open(bytes.NewReader(input.Bytes()), int64(input.Len()), Options{Delimiter: ',', KeepSpaces: true, Types: map[string]Type{"a": Text, "b": Text}})
		if err != nil {
			t.Fatal(err)
		}
		if row, err := table.Rows().Next(); err != nil || !slices.Equal(row.Cells, want) {
			t.Fatalf("got %q, %v", row.Cells, err)
		}
	})
}
