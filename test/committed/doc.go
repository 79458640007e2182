// Package committed tests "gesta as committed" as its users see it: through the HTTP API of separate processes, with
// real PostgreSQL and MySQL servers. It contains only tests.
//
// TestPipelines runs each scenario with both databases, first on one node and then on three nodes whose leader is
// killed during the scenario. The scenarios of a group run concurrently and share the nodes.
package committed
