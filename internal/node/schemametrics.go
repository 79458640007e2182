package node

import (
	"cmp"

	"github.com/gesta-db/gesta/internal/schema/registry"
)

var bySchema = []string{"schema"}

var schemaDocs = []metricDoc{
	{Name: "gesta_schema_misfits_total", Kind: "counter", Labels: bySchema,
		Help: "Events that violated their schema but were accepted in observe mode, since this node became leader. A schema in enforce mode would reject them."},
	{Name: "gesta_schema_refused_total", Kind: "counter", Labels: bySchema,
		Help: "Events rejected because they violated their schema, or because the topic requires a schema and their type has none."},
}

// noSchemaLabel is the label value for event types that have no schema.
const noSchemaLabel = "(none)"

// schemaMetrics registers the per-schema validation counters.
func (m *metrics) schemaMetrics(tallies func() []registry.ViolationCount) {
	m.group(schemaDocs, func(emit func(int, float64, ...string)) {
		sums := map[string][2]float64{noSchemaLabel: {}}
		for _, t := range tallies() {
			name := cmp.Or(t.Schema, noSchemaLabel)
			s := sums[name]
			sums[name] = [2]float64{s[0] + float64(t.Written), s[1] + float64(t.Rejected)}
		}
		for name, s := range sums {
			for i, v := range s {
				emit(i, v, name)
			}
		}
	})
}
