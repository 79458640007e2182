// Package benchcmd implements "gesta bench". It defines the flags and prints the results; package bench runs the
// workloads.
package benchcmd
