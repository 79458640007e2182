// Package gatewaytest provides in-memory fakes of the gateway's dependencies, which tests can block or make fail. It
// also provides contract tests for router.Shard, gateway.Topics and gateway.Cursors, which run against both the fakes
// and the real implementations.
package gatewaytest
