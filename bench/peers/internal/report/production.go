package report

// Production is the name of the section on replicated systems with network latency.
const Production = "production"

var productionLayout = sectionLayout{Production, "Production setup",
	"Three nodes are compared with a PostgreSQL primary whose commits wait until one of two standbys has synced them. " +
		"A TCP relay delays every connection of callers, handlers, nodes and standbys. A Go application keeps 5,000 " +
		"accounts. A command stores a JSON event of about 220 bytes and the new state, and a transaction does so for two " +
		"accounts. With PostgreSQL, both take two pipelined round trips: one locks and reads the rows, and the other " +
		"writes and commits. A query reads one balance, from a view with the default consistency or from the primary, " +
		"and every result is verified. All processes share one machine and disk, so the CPU limits the rates with 64 " +
		"callers. The relay's share of it grows with the number of messages, which favors a system that batches them.",
	productionRows()}

func productionRows() []row {
	compared := func(key, workload, unit string) row {
		return row{key: key, workload: workload, unit: unit, baseline: key + " postgres", baselineName: "PostgreSQL"}
	}
	rows := []row{{key: "round trip", workload: "round trip of an idle link: p50", unit: "ms"}}
	for _, work := range []string{"commands", "transactions", "queries"} {
		rows = append(rows,
			compared(work+" 1", work+", one caller", "/s"),
			compared(work+" 64", work+", 64 callers", "/s"),
			compared("p99 "+work+" 64", "… p99", "ms"),
			compared("relay "+work+" 64", "… CPU of the relay", "% of a core"))
	}
	return rows
}
