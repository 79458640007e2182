package report

import "fmt"

// ScaleOut is the name of the section on clusters of several sizes.
const ScaleOut = "scale-out"

// ClusterSizes lists the numbers of nodes in the section ScaleOut. The first is the baseline.
var ClusterSizes = []int{3, 6, 12}

var scaleOutLayout = sectionLayout{ScaleOut, "Scaling out",
	"All nodes share one machine, so this section measures costs instead of throughput. There are four shards per node, " +
		"each with three replicas and 4 MiB segments. One topic has a partition on every shard, and 16 callers per shard " +
		"append to it. Costs per event are summed over all nodes; messages and bytes are those that nodes send each other.",
	perClusterSize(
		row{key: "cpu", workload: "CPU time per event", unit: "µs"},
		row{key: "messages", workload: "messages per event", unit: "messages"},
		row{key: "bytes", workload: "bytes per event", unit: "bytes"},
		row{key: "idle cpu", workload: "CPU of an idle node", unit: "% of a core"},
		row{key: "idle messages", workload: "messages from an idle node", unit: "/s"},
		row{key: "idle memory", workload: "RssAnon of an idle node", unit: "MiB"},
	)}

// perClusterSize repeats each row for every cluster size, and compares the larger clusters with the smallest.
func perClusterSize(costs ...row) (all []row) {
	for _, c := range costs {
		first := row{key: fmt.Sprint(c.key, " ", ClusterSizes[0]), workload: fmt.Sprintf("%s, %d nodes", c.workload, ClusterSizes[0]), unit: c.unit}
		all = append(all, first)
		for _, nodes := range ClusterSizes[1:] {
			all = append(all, row{key: fmt.Sprint(c.key, " ", nodes), workload: fmt.Sprintf("… %d nodes", nodes), unit: c.unit,
				baseline: first.key, baselineName: fmt.Sprint(ClusterSizes[0], " nodes"), target: target{upper: 1.25}})
		}
	}
	return all
}
