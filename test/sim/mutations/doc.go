// Package mutations implements mutation testing for the simulators. Each mutation is a small source change that breaks
// a rule behind Gesta's guarantees. If a mutation survives, the simulation or its checks are too weak.
//
//	make mutate                     all mutations, 90 s of seeds each
//	make mutate ONLY=doubt          the mutations whose rule matches
//
// Mutations are applied one at a time through a compiler overlay. The simulations then run in batches of a hundred
// seeds until one fails (caught) or the time is up (survived). A mutation that no simulation can reach names the reason
// and a dedicated test that must fail instead. Every test run checks that each source excerpt occurs exactly once,
// which keeps the list in step with the code.
//
// The mutations in [System] break the rules of restores, receipts and auditing, and those in [Rollouts] the rules of
// declared types and started builds. They run test/system instead.
package mutations
