//go:build !unix

package command

// ownerOf returns "", because file owners are not available on this platform.
func ownerOf(string) string { return "" }
