package report

import (
	"fmt"
	"html"
	"strings"
)

// The chart's dimensions, in pixels.
const (
	chartWidth = 780
	labelWidth = 230
	valueWidth = 120
	barHeight  = 20
	barGap     = 8
	groupGap   = 34
	topSpace   = 48
)

// Chart draws the append rates of all systems, with a bar for the median and a line from minimum to maximum.
func (f *Results) Chart() string {
	c := chart{upper: f.maxRate()}
	c.y = topSpace
	for _, group := range []struct{ title, workload string }{{"64 callers", Append64}, {"256 callers", Append256}} {
		c.text(0, c.y, "group", group.title)
		c.y += 12
		for _, s := range f.Systems {
			c.drawBar(s, statOf(f.rates(s.Name, group.workload)))
		}
		c.y += groupGap
	}
	f.threeNodes(&c)
	return c.document("Acknowledged appends per second, 256-byte events", "Bar: median; line: minimum to maximum. Dashed: acknowledged without fsync.")
}

// clusters lists the systems that were measured with three nodes.
var clusters = []System{{Name: Gesta, Title: "Gesta, 3 nodes", Syncs: true}, {Name: "etcd", Title: "etcd, 3 nodes", Syncs: true}}

func (f *Results) threeNodes(c *chart) {
	s := f.Section(Cluster)
	if s == nil {
		return
	}
	for _, callers := range []string{"64", "256"} {
		c.text(0, c.y, "group", callers+" callers, three nodes on one machine")
		c.y += 12
		for _, of := range clusters {
			c.drawBar(of, s.stat(of.Name+" "+callers))
		}
		c.y += groupGap
	}
}

func (f *Results) maxRate() float64 {
	upper := 1.0
	for _, s := range f.Systems {
		upper = max(upper, statOf(f.rates(s.Name, Append64)).Max, statOf(f.rates(s.Name, Append256)).Max)
	}
	if s := f.Section(Cluster); s != nil {
		for _, of := range clusters {
			upper = max(upper, s.stat(of.Name+" 64").Max, s.stat(of.Name+" 256").Max)
		}
	}
	return upper
}

type chart struct {
	body  strings.Builder
	y     int
	upper float64
}

func (c *chart) text(x, y int, class, text string) {
	fmt.Fprintf(&c.body, `  <text x="%d" y="%d" class="%s">%s</text>`+"\n", x, y, class, html.EscapeString(text))
}

// drawBar draws one bar, filled if the system syncs before acknowledging and hollow otherwise.
func (c *chart) drawBar(s System, r Stat) {
	middle := c.y + barHeight/2
	fmt.Fprintf(&c.body, `  <text x="%d" y="%d" class="label">%s</text>`+"\n", labelWidth-10, middle+4, html.EscapeString(s.Title))
	if r.N == 0 {
		c.text(labelWidth, middle+4, "value", "not measured")
		c.y += barHeight + barGap
		return
	}
	class := "peer"
	switch {
	case s.Name == Gesta:
		class = "gesta"
	case !s.Syncs:
		class = "unsynced"
	}
	c.bar(labelWidth, labelWidth+c.length(r.Median), class)
	c.spread(labelWidth+c.length(r.Min), labelWidth+c.length(r.Max))
	c.text(labelWidth+int(c.length(r.Max))+8, middle+4, "value", withCommas(r.Median))
	c.y += barHeight + barGap
}

// bar draws a bar in the current row.
func (c *chart) bar(left, right float64, class string) {
	fmt.Fprintf(&c.body, `  <rect x="%.1f" y="%d" width="%.1f" height="%d" class="%s"/>`+"\n", left, c.y, right-left, barHeight, class)
}

// spread draws the line from minimum to maximum in the current row.
func (c *chart) spread(left, right float64) {
	fmt.Fprintf(&c.body, `  <path d="M%.1f %d H%.1f" class="range"/>`+"\n", left, c.y+barHeight/2, right)
}

func (c *chart) length(v float64) float64 {
	return v / c.upper * (chartWidth - labelWidth - valueWidth)
}

func (c *chart) document(title, note string) string {
	const head = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %[1]d %[2]d" width="%[1]d" height="%[2]d" role="img" aria-label="%[3]s">
  <style>
    text { font: 13px system-ui, sans-serif; fill: #333 }
    .title { font-weight: 600; font-size: 15px } .group { font-weight: 600 } .label { text-anchor: end } .note { font-size: 11px; fill: #666 }
    .gesta { fill: #0f766e } .peer { fill: #94a3b8 } .unsynced { fill: none; stroke: #94a3b8; stroke-dasharray: 4 3 } .range { stroke: #111; stroke-width: 1.5 }
  </style>
  <rect width="100%%" height="100%%" fill="#fff"/>
  <text x="0" y="18" class="title">%[3]s</text>
`
	height := c.y + 6
	c.text(0, height-14, "note", note)
	return fmt.Sprintf(head, chartWidth, height, html.EscapeString(title)) + c.body.String() + "</svg>\n"
}
