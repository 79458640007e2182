package replica

import "slices"

// DelayCause explains to a user why a request to this group timed out on the replica self. The leader is 0 if that
// replica knows of none. It mentions the quorum only for a group of several voters without a leader.
func (c *Conf) DelayCause(self, leader uint64) string {
	switch voters := c.allVoters(); {
	case slices.Equal(voters, []uint64{self}):
		return "this node is overloaded, or its disk is slow"
	case len(voters) == 0:
		return "this node's replica is still joining"
	case len(voters) == 1:
		return "this node is slow, or the only voter is slow or unreachable"
	case leader != 0:
		return "it has a leader, but a node is slow or unreachable"
	}
	return "this node knows no leader, because it cannot reach a quorum or an election is in progress"
}
