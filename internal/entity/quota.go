package entity

import "slices"

// quota is the share of a kind's capacity for the processes whose primary attachments are on one node. Each has the
// kind's concurrency and adds its queue limit, so that a service loses no capacity when its entities run on the leader.
type quota struct {
	node     uint64
	inFlight int // concurrency slots in use: tasks and loads in flight
}

// quotaOf returns the quota of a node, and creates it if necessary.
func (k *kind) quotaOf(node uint64) *quota {
	for _, q := range k.quotas {
		if q.node == node {
			return q
		}
	}
	q := &quota{node: node}
	k.quotas = append(k.quotas, q)
	return q
}

// countQuotas returns the number of quotas that have a handler.
func (k *kind) countQuotas() (n int) {
	for _, q := range k.quotas {
		if slices.ContainsFunc(k.bindings, func(b *binding) bool { return b.quota == q }) {
			n++
		}
	}
	return n
}
