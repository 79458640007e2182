package ports

import (
	"net"
	"strconv"
	"testing"
)

func TestReservationsDoNotOverlap(t *testing.T) {
	const count = 4
	reserved := map[int]bool{}
	for range 200 { // without the locks, about six of these ranges would overlap
		first, release, err := Reserve("127.0.0.1", count)
		if err != nil {
			t.Fatal(err)
		}
		defer release()
		for port := first; port < first+count; port++ {
			if reserved[port] || port < minPort || port >= maxPort {
				t.Fatalf("port %d was reserved twice or is out of range", port)
			}
			reserved[port] = true
		}
	}
}

func TestReservedPortAcceptsAServer(t *testing.T) {
	port, release, err := Reserve("127.0.0.1", 1)
	if err != nil {
		t.Fatal(err)
	}
	server, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port))
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	release()
	if _, err := reserveRange("127.0.0.1", port, 1); err == nil {
		t.Error("reserved a port on which a server is listening")
	}
}
