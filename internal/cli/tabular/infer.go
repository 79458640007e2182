package tabular

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/lazy"
)

var (
	// totalsLabel matches the label of a totals row.
	totalsLabel = lazy.Regexp(`(?i)^((grand |sub)?totals?|totale|totaal|sum|summe|suma|somme|gesamt\pL*|итого|合计|合計) ?:?$`)
	// roundedIdentifier matches the form in which Excel saves a number of more than 11 digits.
	roundedIdentifier = regexp.MustCompile(`^[1-9]([.,]\d{1,5})?E\+(1[1-9]|2\d)$`)
	// withUnit matches a number with a currency or unit.
	withUnit = lazy.Regexp(`^[-+−]?(\p{Sc} ?-?\d[\d.,' ]*|\d[\d.,' ]*(\p{Zs}?[\p{Sc}%]|\p{Zs}\pL{1,3}))$`)
	// dateName matches the name of a column that probably holds dates.
	dateName = regexp.MustCompile(`(?i)(^|[^a-z])(date|day|datum|fecha)$|^date[^a-z]|[_ ](at|on)$|(?-i:[a-z](Date|At))$`)
)

// occurrence is a value and its line. The line is 0 if there is no such value.
type occurrence struct {
	line  int
	value string
}

// setIfFirst records a value unless an earlier one is recorded.
func (o *occurrence) setIfFirst(line int, value string) {
	if o.line == 0 {
		*o = occurrence{line, strings.Clone(value[:min(len(value), 256)])}
	}
}

// typeStats counts how well a column's values fit a type, which has one reading or two competing ones.
type typeStats struct {
	interpretations []interpretation
	fits            int           // values that at least one reading accepts
	exclusive       [2]int        // values that only this reading accepts
	rejected        [2]occurrence // the first value that this reading rejects
	ambiguous       occurrence    // the first value on which both readings succeed and disagree
}

// add counts a value, and reports whether any reading accepts it.
func (s *typeStats) add(line int, cell string) bool {
	var values [2]string
	var ok [2]bool
	for i, r := range s.interpretations {
		if values[i], ok[i] = r.convert(cell); !ok[i] {
			s.rejected[i].setIfFirst(line, cell)
		}
	}
	switch {
	case ok[0] && ok[1]:
		if values[0] != values[1] {
			s.ambiguous.setIfFirst(line, cell)
		}
	case ok[0]:
		s.exclusive[0]++
	case ok[1]:
		s.exclusive[1]++
	default:
		return false
	}
	s.fits++
	return true
}

// best returns the index of the reading that accepts the most values.
func (s *typeStats) best() int {
	if s.exclusive[1] > s.exclusive[0] {
		return 1
	}
	return 0
}

// columnStats summarizes a column's values.
type columnStats struct {
	given      Type // from the options
	types      []typeStats
	values     int // that are not null
	first      occurrence
	identifier occurrence // a value that a conversion to a number would damage
	spaced     occurrence // a number with spaces, which may be a phone number
	fraction   bool       // a number has a point or a comma
	rounded    occurrence // matches roundedIdentifier
	shortYear  occurrence
	serials    int // values that are the serial number of a day between 1954 and 2064
}

// newColumnStats returns the statistics for a column with the given type, or with any type if it is empty.
func (t *Table) newColumnStats(given Type) (*columnStats, error) {
	s := &columnStats{given: given}
	candidates := []Type{Number, Boolean, Date}
	if given != "" {
		candidates = []Type{given}
	}
	for _, typ := range candidates {
		var interpretations []interpretation
		switch o := t.options; {
		case typ == Number && o.Decimal != "":
			interpretations = []interpretation{{typ, o.Decimal, given != ""}}
		case typ == Number:
			interpretations = []interpretation{{typ, ".", given != ""}, {typ, ",", given != ""}}
		case typ == Date && o.DateOrder != "":
			interpretations = []interpretation{{typ, o.DateOrder, true}}
		case typ == Date:
			interpretations = []interpretation{{typ, "dmy", false}, {typ, "mdy", false}}
		case typ == Text || typ == Boolean || typ == SerialDate:
			interpretations = []interpretation{{typ: typ, explicit: given != ""}}
		default:
			return nil, errorAt(0, "unknown column type %q; use text, number, boolean, date or serial-date", typ)
		}
		s.types = append(s.types, typeStats{interpretations: interpretations})
	}
	return s, nil
}

// add counts a value that is not null. isText is true if the file marks it as text.
func (s *columnStats) add(line int, cell string, isText bool) {
	s.values++
	s.first.setIfFirst(line, cell)
	if isText {
		s.identifier.setIfFirst(line, cell)
	}
	for i := range s.types {
		switch stats := &s.types[i]; {
		case !stats.add(line, cell):
		case stats.interpretations[0].typ == Number:
			s.addNumber(line, cell)
		case stats.interpretations[0].typ == Date && !stats.interpretations[0].explicit && shortYear.MatchString(cell):
			s.shortYear.setIfFirst(line, cell)
		}
	}
}

// addNumber looks for signs that a value is not a quantity, although it has the form of a number.
func (s *columnStats) addNumber(line int, cell string) {
	const exactDigits = 15 // of a float64, which most JSON parsers use
	digits := strings.TrimLeft(cell, "+-")
	leadingZero := len(digits) > 1 && digits[0] == '0' && isDigits(digits[1:2])
	if leadingZero || isDigits(digits) && (len(digits) > exactDigits || cell[0] == '+' && len(digits) >= 8) || isIPv4(cell) {
		s.identifier.setIfFirst(line, cell)
	}
	if strings.Contains(cell, " ") {
		s.spaced.setIfFirst(line, cell)
	}
	s.fraction = s.fraction || strings.ContainsAny(cell, ".,")
	if strings.Contains(cell, "E+") && roundedIdentifier.MatchString(cell) {
		s.rounded.setIfFirst(line, cell)
	}
	if days, _, _ := strings.Cut(strings.Replace(cell, ",", ".", 1), "."); len(days) == 5 && isDigits(days) && days >= "20000" && days < "60000" {
		s.serials++
	}
}

func isIPv4(s string) bool {
	if strings.Count(s, ".") != 3 {
		return false
	}
	_, err := netip.ParseAddr(s)
	return err == nil
}

// likelyType returns the statistics of the type that at least half of the values have, or nil if the column is text.
func (s *columnStats) likelyType() *typeStats {
	if s.given != "" {
		return &s.types[0]
	}
	if !s.fraction && s.identifier.line == 0 {
		s.identifier = s.spaced
	}
	for i := range s.types {
		if s.identifier.line == 0 && s.values > 0 && 2*s.types[i].fits >= s.values {
			return &s.types[i]
		}
	}
	return nil
}

// inferTypes reads all rows and sets the type of each column. It removes columns that have neither a name nor a value.
func (t *Table) inferTypes() error {
	given := make([]Type, len(t.Columns))
	for _, name := range slices.Sorted(maps.Keys(t.options.Types)) {
		i, err := t.Find(name)
		if err != nil {
			return err
		}
		given[i] = t.options.Types[name]
	}
	stats := make([]*columnStats, len(t.Columns))
	for i := range stats {
		var err error
		if stats[i], err = t.newColumnStats(given[i]); err != nil {
			return err
		}
	}
	if err := t.collect(stats); err != nil {
		return err
	}
	confirmed := t.confirmedFormats(stats)
	var columns []Column
	for i, c := range t.Columns {
		if c.unnamed && stats[i].values == 0 {
			continue
		}
		if err := cmp.Or(c.setType(stats[i], confirmed), c.checkInferred(stats[i])); err != nil {
			t.Ambiguities = append(t.Ambiguities, err)
		}
		if c.Type == Text && given[i] == "" && withUnit().MatchString(c.Example) {
			t.Notes = append(t.Notes, fmt.Sprintf("column %.40q is text, because values such as %.40q have a currency or unit", c.Name, c.Example))
		}
		columns = append(columns, c)
	}
	t.Columns = columns
	return nil
}

// collect adds the values of all valid rows to stats, and checks for merged rows and a totals row.
func (t *Table) collect(stats []*columnStats) error {
	var last, merged record
	for rows := t.Rows(); ; t.RowCount++ {
		rec, err := rows.nextRecord()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return err
		}
		if merged.line == 0 && rec.mergedLines > 0 {
			merged = rec
		}
		if last = rec; t.check(rec) != nil {
			continue
		}
		for i, s := range stats {
			if cell, isText := t.cell(rec, i); cell != "" {
				s.add(rec.line, cell, isText)
			}
		}
	}
	t.reportMerged(merged)
	label := slices.IndexFunc(last.cells, func(c string) bool { return c != "" })
	if t.options.SkipFooter == nil && label >= 0 && totalsLabel().MatchString(last.cells[label]) {
		t.Ambiguities = append(t.Ambiguities, errorAt(last.line, "the last row starts with %q and may hold totals", last.cells[label]).
			withRemedy("--skip-footer", "1", "to ignore it").withRemedy("--skip-footer", "0", "to import it"))
	}
	return nil
}

// reportMerged reports a record that may be several rows between two stray quotes. Text that spans lines often contains
// commas but rarely tabs, so only the latter is an ambiguity.
func (t *Table) reportMerged(r record) {
	if r.mergedLines == 0 || t.options.Quotes != "" {
		return
	}
	reason := fmt.Sprintf("quotes join lines %d to %d into one row, but each of them looks like a complete row", r.line, r.line+r.mergedLines)
	if t.Delimiter != "\t" {
		t.Notes = append(t.Notes, reason+" (pass --quotes none if the quotes are ordinary characters)")
		return
	}
	t.Ambiguities = append(t.Ambiguities, errorAt(r.line, "%s", reason).
		withRemedy("--quotes", "none", "if the quotes are ordinary characters").withRemedy("--quotes", "double", "if they enclose one value"))
}

// confirmedFormats returns the decimal separators and date orders for which the file has evidence.
func (t *Table) confirmedFormats(stats []*columnStats) map[string]bool {
	confirmed := map[string]bool{}
	for _, s := range stats {
		if likely := s.likelyType(); likely != nil {
			for i, r := range likely.interpretations {
				confirmed[r.format] = confirmed[r.format] || likely.exclusive[i] > 0
			}
		}
	}
	// A decimal comma is the usual reason for a semicolon as the delimiter, and is unusual with any other. Values that
	// suggest otherwise, such as the list 38,40, must not decide how other columns are read.
	if t.Delimiter == ";" {
		confirmed[","] = confirmed[","] || confirmed["."]
	} else {
		confirmed["."] = confirmed["."] || confirmed[","]
	}
	return confirmed
}

// setType chooses the column's reading. If its own values permit two formats, it uses the one that other columns prove.
func (c *Column) setType(s *columnStats, confirmed map[string]bool) *Error {
	c.Type, c.Example, c.interpretation = Text, s.first.value, interpretation{typ: Text}
	likely := s.likelyType()
	if likely == nil {
		if s.identifier.line > 0 {
			c.Reason = fmt.Sprintf("%.40q on line %d looks like an identifier", s.identifier.value, s.identifier.line)
		}
		return nil
	}
	best := likely.best()
	c.interpretation = likely.interpretations[best]
	c.Type = c.interpretation.typ
	if at := likely.ambiguous; at.line > 0 && (likely.exclusive[0] > 0) == (likely.exclusive[1] > 0) {
		first, second := likely.interpretations[0], likely.interpretations[1]
		switch {
		case confirmed[first.format] == confirmed[second.format]:
			return c.ambiguousFormat(at, first, second)
		case confirmed[second.format]:
			c.interpretation = second
		}
	}
	if likely.ambiguous.line > 0 || likely.exclusive[best] > 0 {
		c.Format = c.interpretation.format
	}
	if at := likely.rejected[best]; at.line > 0 && s.given == "" {
		effect := "and --on-error skip to skip such rows"
		if value, ok := (interpretation{c.Type, c.interpretation.format, c.Type == Number}).convert(at.value); ok {
			effect = "to read it as " + value
		}
		return errorAt(at.line, "%.40q in column %.40q is not a %s like its other values", at.value, c.Name, c.Type).
			withRemedy("--column", c.Name+"=text", "to import the column as text").withRemedy("--null", at.value, "to import this value as null").
			withRemedy("--column", c.Name+"="+string(c.Type), effect)
	}
	return nil
}

// ambiguousFormat returns the error for a value that has two readings.
func (c *Column) ambiguousFormat(at occurrence, interpretations ...interpretation) *Error {
	flag := map[Type]string{Number: "--decimal", Date: "--date-order"}[c.Type]
	err := errorAt(at.line, "the %s %.40q in column %.40q is ambiguous", c.Type, at.value, c.Name)
	for _, r := range interpretations {
		value, _ := r.convert(at.value)
		err = err.withRemedy(flag, r.format, "to read it as "+value)
	}
	return err.withRemedy("--column", c.Name+"=text", "to import the column as text")
}

// checkInferred returns an error if the column has values from which a spreadsheet has removed information.
func (c *Column) checkInferred(s *columnStats) *Error {
	switch {
	case c.Type == Date && s.shortYear.line > 0:
		return errorAt(s.shortYear.line, "the date %.40q in column %.40q has a two-digit year", s.shortYear.value, c.Name).
			withRemedy("--date-order", cmp.Or(c.Format, "dmy"), "(or another order) to read years as 1930 to 2029").withRemedy("--column", c.Name+"=text", "to import the column as text")
	case s.given != "":
		return nil
	case s.rounded.line > 0:
		return errorAt(s.rounded.line, "%q in column %.40q may be an identifier that a spreadsheet has rounded; if so, export the column again as text", s.rounded.value, c.Name).
			withRemedy("--column", c.Name+"=number", "if it is a quantity")
	case c.Type == Number && s.serials == s.values && dateName.MatchString(c.Name):
		date, _ := parseSerialDate(s.first.value)
		return errorAt(s.first.line, "%q in column %.40q may be a date that a spreadsheet has saved as a number", s.first.value, c.Name).
			withRemedy("--column", c.Name+"=serial-date", "to read it as "+date).withRemedy("--column", c.Name+"=number", "to import the number")
	}
	return nil
}
