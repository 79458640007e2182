package event

import "strings"

// A cluster's ID is generated at bootstrap and stored in the logs of its shards. A forced recovery turns one node into
// a new cluster with the same logs. The new ID is the original one followed by a dash and a suffix.

// RecoveredCluster returns the ID of the cluster that a forced recovery creates from cluster. suffix must be unique.
func RecoveredCluster(cluster, suffix string) string { return OriginalCluster(cluster) + "-" + suffix }

// OriginalCluster returns a cluster's original ID from before any forced recovery. The logs contain this ID, and all
// clusters with a common origin share it.
func OriginalCluster(cluster string) string {
	original, _, _ := strings.Cut(cluster, "-")
	return original
}
