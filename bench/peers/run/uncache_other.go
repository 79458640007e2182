//go:build !linux

package main

// uncache does nothing, because resident memory is measured only on Linux.
func uncache(string) error { return nil }
