// Package sdk tests the client libraries and the examples that are not written in Go. It contains only tests.
//
// The Python, TypeScript and Java packages are built and installed into projects outside the checkout (see tools/sdk).
// From there, they run the handler and client scripts of client/conformance, and a short example that must also pass
// the type checker. Then they and the Go client write to and follow a cluster of three nodes whose leader is killed.
// Their handlers' entities must follow the leadership from node to node.
// Their consumers must receive every event through a failover, a restart of all nodes and a reset.
// Each example read side is killed and restarted while it indexes accounts.
// In the long tier, the SDKs also run against the server of each release.
//
// The tests need the languages' package registries. Outside CI, a language that is not installed is skipped.
package sdk
