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
	Name       string            `json:"name"`
	Began      time.Time         `json:"began"`
	Seconds    float64           `json:"seconds"`
	LoadBefore float64           `json:"load_average_before"`
	Version    string            `json:"version"` // Gesta's version
	Command    string            `json:"command"`
	Settings   string            `json:"settings"` // human-readable description
	Quick      bool              `json:"quick,omitempty"`
	Skipped    []string          `json:"skipped,omitempty"` // skipped or failed measurements
	Values     []Value           `json:"values"`
	Raw        []json.RawMessage `json:"raw"` // output of gesta bench
}

// Value is one result.
type Value struct {
	Round int     `json:"round"`
	What  string  `json:"what"`
	Value float64 `json:"value"`
}

// Add records a result.
func (s *Section) Add(round int, what string, v float64) {
	s.Values = append(s.Values, Value{round, what, v})
}

// of returns the named result for each round. If a round has several, the latest is used.
func (s *Section) of(what string) map[int]float64 {
	all := map[int]float64{}
	for _, v := range s.Values {
		if v.What == what {
			all[v.Round] = v.Value
		}
	}
	return all
}

// stat summarizes all values of the named result, including several from one round.
func (s *Section) stat(what string) Stat {
	var all []float64
	for _, v := range s.Values {
		if v.What == what {
			all = append(all, v.Value)
		}
	}
	return stat(all)
}

// row is a line of a section's table.
type row struct {
	what string // name of the value
	work string // human-readable description
	unit string
	over string // if set, the target applies to the ratio to this value of the same round
	than string // description of over
	less string // if set, this value of the same round is subtracted
	bar  limit
}

// limit is a target. The zero value means that the result has no target.
type limit struct {
	least, most float64
	median      float64 // upper bound on the median; most then bounds the maximum
}

func (l limit) none() bool { return l == limit{} }

// met reports whether s meets the target. The fields least and median apply to the median, and most to the maximum.
func (l limit) met(s Stat) bool {
	switch {
	case l.least != 0:
		return s.Median >= l.least
	case l.median != 0:
		return s.Median <= l.median && s.Max <= l.most
	}
	return s.Median <= l.most
}

func (l limit) words(than, unit string) string {
	if than != "" {
		than = " × " + than
		unit = ""
	} else if unit != "" {
		unit = " " + unit
	}
	switch {
	case l.none():
		return ""
	case l.least != 0:
		return "≥ " + bare(l.least) + than + unit
	case l.median != 0:
		return "median ≤ " + bare(l.median) + unit + ", worst ≤ " + bare(l.most) + unit
	}
	return "≤ " + bare(l.most) + than + unit
}

// bare formats a target value without rounding.
func bare(v float64) string {
	if v >= 1000 {
		return grouped(v)
	}
	return fmt.Sprint(v)
}

// chapter describes how a section is presented.
type chapter struct {
	name, title, intro string
	rows               []row
}

// Section returns the section with the given name, or nil.
func (f *Figures) Section(name string) *Section {
	for _, s := range f.Sections {
		if s.Name == name {
			return s
		}
	}
	return nil
}

// Put replaces the section with the same name. A section without any results does not replace earlier results.
func (f *Figures) Put(s *Section) {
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
	return slices.IndexFunc(chapters, func(c chapter) bool { return c.name == name })
}

func (f *Figures) sections(b *strings.Builder) {
	for _, c := range chapters {
		if s := f.Section(c.name); s != nil {
			c.write(b, s)
		}
	}
}

func (c chapter) write(b *strings.Builder, s *Section) {
	fmt.Fprintf(b, "## %s\n\n%s\n\n", c.title, c.intro)
	fmt.Fprintf(b, "Command: `%s`. Parameters: %s. Gesta %s; initial load average %.1f.\n\n",
		s.Command, s.Settings, s.Version, s.LoadBefore)
	if s.Quick {
		b.WriteString("**This was a smoke test. Its results are not meaningful.**\n\n")
	}
	b.WriteString(resultsHeader)
	for _, r := range c.rows {
		if bar := r.result(s); bar.Figure.N > 0 || !r.bar.none() {
			bar.write(b)
		}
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
func (r row) result(s *Section) Bar {
	bar := Bar{Work: r.work, Unit: r.unit, Figure: s.stat(r.what), Than: r.than, Known: true, Wants: r.bar.words(r.than, r.unit)}
	if r.less != "" {
		bar.Figure = statOf(beyond(s.of(r.what), s.of(r.less)))
	}
	judged := bar.Figure
	if r.over != "" {
		bar.Ratio = statOf(over(s.of(r.what), s.of(r.over)))
		judged = bar.Ratio
	}
	bar.Known = judged.N > 0
	bar.Met = bar.Known && r.bar.met(judged)
	return bar
}

// encode returns a section as JSON with one value per line.
func (s *Section) encode() ([]byte, error) {
	head := *s
	head.Values, head.Raw = nil, nil
	b, err := json.MarshalIndent(head, "    ", "  ")
	if err != nil {
		return nil, err
	}
	if b, err = fillIn(b, "values", rows(s.Values), "        "); err != nil {
		return nil, err
	}
	return fillIn(b, "raw", rows(s.Raw), "        ")
}

// fillIn replaces an omitted list in the JSON text b with the given rows, one per line.
func fillIn(b []byte, name string, list []any, indent string) ([]byte, error) {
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
