// Package scripts tests the CLI end to end. Each script in testdata runs with its own directory, server and processes.
//
// These tests are in a separate package because the processes run the test binary itself, which is several times slower
// under the race detector. The packages that they exercise have their own tests, which do run with it.
package scripts
