package report

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Section is a group of results that is measured independently, and kept until it is measured again.
type Section struct {
	Name      string            `json:"name"`
	Started   time.Time         `json:"began"`
	Seconds   float64           `json:"seconds"`
	BusyCores float64           `json:"busy_cores_before,omitempty"`
	Version   string            `json:"version"`           // Gesta's version
	Release   string            `json:"release,omitempty"` // LastRelease at the time of the measurement
	Command   string            `json:"command"`
	Settings  string            `json:"settings"` // human-readable description
	Quick     bool              `json:"quick,omitempty"`
	Skipped   []string          `json:"skipped,omitempty"` // skipped or failed measurements
	Values    []Value           `json:"values"`
	Raw       []json.RawMessage `json:"raw"` // output of gesta bench
}

// Value is one result.
type Value struct {
	Round int     `json:"round"`
	Key   string  `json:"what"`
	Value float64 `json:"value"`
}

// Add records a result.
func (s *Section) Add(round int, key string, v float64) {
	s.Values = append(s.Values, Value{round, key, v})
}

// byRound returns the named result for each round. If a round has several, the latest is used.
func (s *Section) byRound(key string) map[int]float64 {
	all := map[int]float64{}
	for _, v := range s.Values {
		if v.Key == key {
			all[v.Round] = v.Value
		}
	}
	return all
}

// stat summarizes all values of the named result, including several from one round.
func (s *Section) stat(key string) Stat {
	var all []float64
	for _, v := range s.Values {
		if v.Key == key {
			all = append(all, v.Value)
		}
	}
	return stat(all)
}

// row is a line of a section's table.
type row struct {
	key          string // key of the value in the section
	workload     string // human-readable description
	unit         string
	baseline     string // if set, the target applies to the ratio to the value with this key in the same round
	baselineName string // description of the baseline
	subtract     string // if set, the value with this key in the same round is subtracted
	target       target
	ratioOnly    bool // another section has the workload's rate, so the page shows only this row's ratio
}

// target is a performance target. The zero value means that the result has no target.
type target struct {
	lower, upper float64
	median       float64 // upper bound on the median; upper then bounds the maximum
}

func (l target) isZero() bool { return l == target{} }

// met reports whether s meets the target. The bounds apply to the median, except that upper
// applies to the maximum if median is set.
func (l target) met(s Stat) bool {
	switch {
	case l.lower != 0:
		return s.Median >= l.lower
	case l.median != 0:
		return s.Median <= l.median && s.Max <= l.upper
	}
	return s.Median <= l.upper
}

// describe formats the target, as a multiple of the baseline if there is one.
func (l target) describe(baselineName, unit string) string {
	if baselineName != "" {
		baselineName = " × " + baselineName
		unit = ""
	} else if unit != "" {
		unit = " " + unit
	}
	switch {
	case l.isZero():
		return ""
	case l.lower != 0:
		return "≥ " + formatExact(l.lower) + baselineName + unit
	case l.median != 0:
		return "median ≤ " + formatExact(l.median) + unit + ", worst ≤ " + formatExact(l.upper) + unit
	}
	return "≤ " + formatExact(l.upper) + baselineName + unit
}

// formatExact formats a target value without rounding.
func formatExact(v float64) string {
	if v >= 1000 {
		return withCommas(v)
	}
	return fmt.Sprint(v)
}

// sectionLayout describes how a section is presented.
type sectionLayout struct {
	name, title, intro string
	rows               []row
}

// Section returns the section with the given name, or nil.
func (f *Results) Section(name string) *Section {
	for _, s := range f.Sections {
		if s.Name == name {
			return s
		}
	}
	return nil
}

// Put replaces the section with the same name. A section without any results does not replace earlier results.
func (f *Results) Put(s *Section) {
	old := f.Section(s.Name)
	switch {
	case old == nil:
		f.Sections = append(f.Sections, s)
	case len(s.Values) > 0:
		*old = *s
	default:
		old.Skipped = append(old.Skipped, s.Skipped...)
	}
	slices.SortStableFunc(f.Sections, func(a, b *Section) int { return order(a.Name) - order(b.Name) })
}

func order(name string) int {
	return slices.IndexFunc(layouts, func(c sectionLayout) bool { return c.name == name })
}

func (f *Results) sections(b *strings.Builder) {
	for _, c := range layouts {
		if s := f.Section(c.name); s != nil {
			c.write(b, s)
		}
	}
}

func (c sectionLayout) write(b *strings.Builder, s *Section) {
	fmt.Fprintf(b, "## %s\n\n%s\n\n", c.title, c.intro)
	fmt.Fprintf(b, "Command: `%s`. Parameters: %s. Gesta %s.\n\n", s.Command, s.Settings, s.Version)
	noteBusyMachine(b, s.BusyCores)
	if s.Quick {
		b.WriteString("**This was a smoke test. Its results are not meaningful.**\n\n")
	}
	b.WriteString(resultsHeader)
	for _, r := range c.rows {
		check := r.result(s)
		if check.Value.N == 0 && r.target.isZero() {
			continue
		}
		if r.ratioOnly && check.Ratio.N > 0 {
			check.Value = Stat{}
		}
		check.write(b)
	}
	b.WriteString("\n")
	for _, why := range s.Skipped {
		fmt.Fprintf(b, "- Skipped or failed: %s\n", strings.ReplaceAll(why, "\n", " "))
	}
	if len(s.Skipped) > 0 {
		b.WriteString("\n")
	}
}

// result computes the row's values in s and compares them with its target.
func (r row) result(s *Section) Check {
	if r.baselineName == LastRelease {
		r.baselineName = s.Release
	}
	check := Check{Workload: r.workload, Unit: r.unit, Value: s.stat(r.key), Baseline: r.baselineName, Measured: true, Target: r.target.describe(r.baselineName, r.unit)}
	if r.subtract != "" {
		check.Value = statOf(subtractRounds(s.byRound(r.key), s.byRound(r.subtract)))
	}
	compared := check.Value
	if r.baseline != "" {
		check.Ratio = statOf(divide(s.byRound(r.key), s.byRound(r.baseline)))
		compared = check.Ratio
	}
	check.Measured = compared.N > 0
	check.Met = check.Measured && r.target.met(compared)
	return check
}

// encode returns a section as JSON with one value per line.
func (s *Section) encode() ([]byte, error) {
	head := *s
	head.Values, head.Raw = nil, nil
	b, err := json.MarshalIndent(head, "    ", "  ")
	if err != nil {
		return nil, err
	}
	if b, err = insertRows(b, "values", rows(s.Values), "        "); err != nil {
		return nil, err
	}
	return insertRows(b, "raw", rows(s.Raw), "        ")
}

// insertRows replaces an omitted list in the JSON text b with the given rows, one per line.
func insertRows(b []byte, name string, list []any, indent string) ([]byte, error) {
	lines := make([][]byte, len(list))
	for i, row := range list {
		var err error
		if lines[i], err = json.Marshal(row); err != nil {
			return nil, err
		}
	}
	text := "[]"
	if len(lines) > 0 {
		text = "[\n" + indent + string(bytes.Join(lines, []byte(",\n"+indent))) + "\n" + indent[2:] + "]"
	}
	return bytes.Replace(b, []byte(`"`+name+`": null`), []byte(`"`+name+`": `+text), 1), nil
}
