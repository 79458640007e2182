//go:build unix

package node

import (
	"context"
	"errors"
	"net"
	"syscall"
)

// canBind reports whether a listener could bind an address. It does not listen, so no client can connect meanwhile.
func canBind(addr *net.TCPAddr) (isBound bool) {
	config := net.ListenConfig{Control: func(network, _ string, c syscall.RawConn) error {
		v4, v6 := &syscall.SockaddrInet4{Port: addr.Port}, &syscall.SockaddrInet6{Port: addr.Port}
		if !addr.IP.IsUnspecified() {
			copy(v4.Addr[:], addr.IP.To4())
			copy(v6.Addr[:], addr.IP.To16())
		}
		var to syscall.Sockaddr = v6
		if network == "tcp4" {
			to = v4
		}
		err := c.Control(func(fd uintptr) { isBound = syscall.Bind(int(fd), to) == nil })
		return errors.Join(err, context.Canceled)
	}}
	_, _ = config.Listen(context.Background(), "tcp", addr.String()) // Control always makes it fail
	return isBound
}
