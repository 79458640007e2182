package mysql

import (
	"net"
	"testing"

	"golang.org/x/sys/unix"
)

func TestUserTimeoutIsSet(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	a, err := Parse("mysql://" + l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	c, err := a.Config().DialFunc(t.Context(), "tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	raw, err := c.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	limit, idle := 0, 0
	if err := raw.Control(func(fd uintptr) {
		limit, _ = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)
		idle, _ = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_KEEPIDLE)
	}); err != nil {
		t.Fatal(err)
	}
	if limit != 30_000 || idle != 10 {
		t.Errorf("the user timeout is %d ms, and probes begin after %d s", limit, idle)
	}
}
