package eventwire

// Cluster is the gRPC metadata key with which a client names the cluster that it expects. It is also the "reason"
// detail with which a node of another cluster rejects the call.
const Cluster = "gesta-cluster"
