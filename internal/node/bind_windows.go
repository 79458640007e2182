package node

import "net"

// canBind returns false, so that the caller checks the address by listening on it briefly.
func canBind(*net.TCPAddr) bool { return false }
