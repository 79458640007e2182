package eventwire

// Failover is the gRPC metadata key with which a client declares that it resumes its streams on other nodes. With the
// value "true", a read that follows new events ends with no_leader if only other nodes may reach the shard's leader.
// Only the first value counts.
const Failover = "gesta-failover"
