// Package mirrortest is the conformance suite for the dialects of package mirror. It feeds events directly to a mirror,
// and compares the target with a model of the source. Start with Run in suite.go.
package mirrortest
