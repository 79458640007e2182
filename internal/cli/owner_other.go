//go:build !unix

package cli

// ownerOf returns "", because file owners are not available on this platform.
func ownerOf(string) string { return "" }
