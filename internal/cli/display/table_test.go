package display

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

func printed(t *testing.T, width int, rows ...[]string) string {
	t.Helper()
	var out bytes.Buffer
	tab := NewTable(&out, width, Column{Title: "n", Right: true}, Column{Title: "key", Min: 6}, Column{Title: "data", Min: 8})
	for _, r := range rows {
		if err := tab.Row(r...); err != nil {
			t.Fatal(err)
		}
	}
	if err := tab.Flush(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestTableAligns(t *testing.T) {
	got := printed(t, 0, []string{"1", "日本", "x"}, []string{"20", "abcdef", "y\n"})
	want := " n  key     data\n" +
		" 1  日本    x\n" +
		"20  abcdef  y\\n\n"
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestTableFitsTerminal(t *testing.T) {
	long := strings.Repeat("日本語", 40)
	for width := 12; width < 140; width += 7 {
		for _, line := range strings.Split(printed(t, width, []string{"1", long, long}, []string{"2", "k", "v"}), "\n") {
			if Width(line) > width {
				t.Errorf("a line of %d columns on a terminal of %d: %q", Width(line), width, line)
			}
		}
	}
}

func TestTableShrinksLastColumnFirst(t *testing.T) {
	got := printed(t, 24, []string{"1", "abcdefgh", strings.Repeat("d", 100)})
	if !strings.Contains(got, "abcdefgh") || !strings.Contains(got, "dddd…") {
		t.Errorf("the key was truncated before the data:\n%s", got)
	}
}

func TestTableWithoutRowsIsSilent(t *testing.T) {
	if got := printed(t, 80); got != "" {
		t.Errorf("printed %q", got)
	}
}

func TestLongTableStreams(t *testing.T) {
	var out bytes.Buffer
	tab := NewTable(&out, 0, Column{Title: "n"})
	for i := range PageRows {
		if err := tab.Row(fmt.Sprint(i)); err != nil {
			t.Fatal(err)
		}
	}
	if tab.buffered != nil {
		t.Errorf("%d rows are buffered after a page", len(tab.buffered))
	}
	if err := tab.Row("a wider one than any before"); err != nil {
		t.Fatal(err)
	}
	if err := tab.Flush(); err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(out.String(), "\n"); n != PageRows+2 {
		t.Errorf("%d lines, want %d", n, PageRows+2)
	}
	if !strings.HasSuffix(out.String(), "a wider one than any before\n") {
		t.Error("a row wider than the first page was truncated without a width limit")
	}
}

func TestTableWidensForLaterRows(t *testing.T) {
	var out bytes.Buffer
	tab := NewTable(&out, 60, Column{Title: "type", Min: 8}, Column{Title: "data", Min: 8})
	for _, name := range []string{"Paid", "OrderWasCancelledByTheCustomer"} {
		if err := tab.Row(name, "{}"); err != nil {
			t.Fatal(err)
		}
		if err := tab.Flush(); err != nil { // as gesta read --follow does
			t.Fatal(err)
		}
	}
	if !strings.Contains(out.String(), "OrderWasCancelledByTheCustomer  {}") {
		t.Error(out.String())
	}
}
