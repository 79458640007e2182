package mysql

import (
	"cmp"
	"syscall"

	"golang.org/x/sys/unix"
)

func setUserTimeout(_, _ string, c syscall.RawConn) (err error) {
	failed := c.Control(func(fd uintptr) {
		err = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(deadPeerTimeout.Milliseconds()))
	})
	return cmp.Or(failed, err)
}
