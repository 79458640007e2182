// Package ports reserves TCP ports for servers that must know their address before they start, or must get the same
// address back after a restart.
//
// Listening on port 0 and closing the listener is not enough for that: the port lies in the ephemeral range, so the
// kernel may give it to any outgoing connection before the server binds it. This package picks ports below that range
// and holds the UDP port of the same number as a lock, which excludes every other user of the package on the machine
// and is released when the process exits.
package ports

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
)

// The ephemeral range starts at 32768 on Linux, and at 49152 on macOS and Windows.
const (
	minPort = 10000
	maxPort = 32000
)

// maxAttempts bounds the search on a machine where most ports are in use.
const maxAttempts = 200

// Reserve finds count consecutive ports that are free on host and returns the first. No other caller on this machine
// gets any of them until release is called.
func Reserve(host string, count int) (first int, release func(), err error) {
	for range maxAttempts {
		first = minPort + rand.IntN(maxPort-minPort-count)
		if release, err = reserveRange(host, first, count); err == nil {
			return first, release, nil
		}
	}
	return 0, nil, fmt.Errorf("cannot find a free port on %s between %d and %d: %w", host, minPort, maxPort, err)
}

func reserveRange(host string, first, count int) (release func(), err error) {
	var locks []net.PacketConn
	release = func() {
		for _, lock := range locks {
			_ = lock.Close() // the socket was never used
		}
	}
	for port := first; port < first+count; port++ {
		lock, err := reserve(net.JoinHostPort(host, strconv.Itoa(port)))
		if err != nil {
			release()
			return nil, err
		}
		locks = append(locks, lock)
	}
	return release, nil
}

// reserve takes the lock for addr and checks that its TCP port is free.
func reserve(addr string) (net.PacketConn, error) {
	lock, err := net.ListenPacket("udp", addr)
	if err != nil {
		return nil, err
	}
	if err := Check(addr); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}

// Check returns an error if a server could not listen on the TCP address addr now.
func Check(addr string) error {
	// A child process that is forked while the probe is open keeps a copy of the socket until it calls exec, and the
	// port would still be in use when the server tries to bind it.
	defer preventFork()()
	probe, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	return probe.Close()
}
