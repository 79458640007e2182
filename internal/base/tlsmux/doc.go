// Package tlsmux serves TLS and plaintext connections on one address, so that a cluster can switch from one to the
// other without downtime. It tells them apart by the first byte: no plaintext request starts with a TLS handshake
// record.
//
// The HTTP servers use [ServeHTTP], and the gRPC servers call [Detect] from their transport credentials.
package tlsmux
