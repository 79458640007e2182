// Package readiness decides when a node may serve Chief of State clients, and reports that to the orchestrator.
//
// # Waiting for an import
//
// [ImportGate] delays the Chief of State servers while entities may have events that this cluster lacks: the events are
// still in the PostgreSQL journal, an import is incomplete, or the data volume is missing. A command accepted too early
// would run against an entity without its history.
//
// The servers open once, and only after this node has read the log and found nothing missing. If entities have events
// and no import is in progress, the journal is not queried and need not exist. The gate writes to neither the log nor
// the journal. The caller supplies the journal check in [GateOptions], so the package does not depend on PostgreSQL.
//
// # Probes
//
// [Probes] serves the health and membership endpoints of Chief of State's management port:
//
//	/ready                 200 if the node is ready, otherwise 500 with the reason
//	/alive, /startup       200 while the process is responsive
//	/cluster/members       the cluster's nodes
//	/bootstrap/seed-nodes  the nodes, in Chief of State's bootstrap format
//
// In enforced mode, the reasons and the node list require the observe permission. Other callers see only the names of
// the failing checks.
package readiness
