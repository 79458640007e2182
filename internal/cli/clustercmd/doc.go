// Package clustercmd implements the commands that inspect and change a running cluster: status, cluster and shards.
package clustercmd
