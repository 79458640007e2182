// Package system tests all features together. It runs a small shop on complete nodes in virtual time, and compares every
// answer with package model after each step of a scenario. At the end, it restores and checks every restore point.
// docs/testing.md has the commands.
//
// A scenario is a line of text, such as "nodes=1 shards=1: post ann r-1; point; erase-owner ann now". A step whose
// precondition is false is skipped, so any part of a scenario is valid too. Each scenario runs in its own process, so one
// that panics or hangs can be shrunk like any other.
//
//	To add                   edit
//	a feature                application_test.go or resources_test.go, and model/shop.go
//	an operation             operations_test.go, which pairs its effect on the model with its calls to the cluster
//	an invariant             invariants_test.go
//	a scenario that failed   testdata/regressions.txt
//	a known fault            exceptions_test.go
//
// TestRollouts, in the files rollout*_test.go, uses the same cluster and model for package typedshop, whose types change
// from build to build.
package system
