package chaos

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Clients use switch port 0, and node n uses port n.
const (
	clients = 0
	ports   = 5
)

// packetBytes is the MTU. maxQueuedPackets is the number of packets that may be in flight between two ports; further packets are
// dropped.
const (
	packetBytes      = 9000
	maxQueuedPackets = 4096
)

// impairment describes the faults applied to packets from one port to another.
type impairment struct {
	cut    bool
	delay  time.Duration
	jitter time.Duration // maximum random delay, in addition to delay
	loss   float64       // fraction of packets dropped
}

// netSwitch forwards packets between the namespaces' TUN devices and applies each link's impairment.
type netSwitch struct {
	net      string // the first three octets of every address
	timeline *timeline
	tun      [ports]*os.File
	done     sync.WaitGroup

	mu         sync.Mutex
	impairment [ports][ports]impairment
	link       [ports][ports]chan packet
}

type packet struct {
	due   time.Time
	bytes []byte
}

// switches serializes the creation of switches, since each must find an unused subnet and unused device names.
var switches struct {
	sync.Mutex
	made int
}

// newSwitch creates a switch and puts node n's device into the network namespace of process holders[n-1].
func newSwitch(t *testing.T, holders []int, s *timeline) *netSwitch {
	t.Helper()
	switches.Lock()
	defer switches.Unlock()
	switches.made++
	w := &netSwitch{net: freeNet(t), timeline: s}
	for port := range ports {
		name := fmt.Sprintf("g%x.%d.%d", os.Getpid(), switches.made, port)
		w.tun[port] = openTUN(t, name)
		if port == clients {
			w.address(t, nil, name, 254)
			continue
		}
		holder := holders[port-1]
		run(t, "ip", "link", "set", name, "netns", strconv.Itoa(holder))
		w.address(t, []string{"nsenter", fmt.Sprintf("--net=/proc/%d/ns/net", holder)}, name, port)
	}
	w.forward()
	t.Cleanup(w.close)
	return w
}

func (w *netSwitch) address(t *testing.T, within []string, name string, host int) {
	t.Helper()
	ip := func(args ...string) {
		args = append(append([]string{}, append(within, "ip")...), args...)
		run(t, args[0], args[1:]...)
	}
	ip("addr", "add", fmt.Sprintf("%s.%d/24", w.net, host), "dev", name)
	ip("link", "set", name, "mtu", strconv.Itoa(packetBytes), "up")
	if within != nil {
		ip("link", "set", "lo", "up")
	}
}

// freeNet returns a random unused subnet of 198.18.0.0/15, the range reserved for network testing.
func freeNet(t *testing.T) string {
	t.Helper()
	for range 50 {
		prefix := fmt.Sprintf("198.%d.%d", 18+rand.IntN(2), rand.IntN(256))
		_, n, _ := net.ParseCIDR(prefix + ".0/24")
		addrs, err := net.InterfaceAddrs()
		if err != nil {
			t.Fatal(err)
		}
		used := false
		for _, a := range addrs {
			if have, ok := a.(*net.IPNet); ok && (n.Contains(have.IP) || have.Contains(n.IP)) {
				used = true
			}
		}
		if !used {
			return prefix
		}
	}
	t.Skip("SKIPPED: no network of 198.18.0.0/15 is free here")
	return ""
}

// openTUN creates a TUN device that is removed when the returned file is closed.
func openTUN(t *testing.T, name string) *os.File {
	t.Helper()
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	ifr, err := unix.NewIfreq(name)
	if err == nil {
		ifr.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, ifr)
	}
	if err != nil {
		t.Fatalf("make %s: %v", name, err)
	}
	return os.NewFile(uintptr(fd), name)
}

func (w *netSwitch) forward() {
	for from := range ports {
		for to := range ports {
			w.link[from][to] = make(chan packet, maxQueuedPackets)
			w.done.Go(func() { w.deliver(w.link[from][to], w.tun[to]) })
		}
	}
	for from := range ports {
		w.done.Go(func() { w.listen(from) })
	}
}

// listen reads packets from one port and forwards them.
func (w *netSwitch) listen(from int) {
	defer func() {
		for to := range ports {
			close(w.link[from][to])
		}
	}()
	buffer := make([]byte, packetBytes)
	for {
		n, err := w.tun[from].Read(buffer)
		if err != nil {
			return
		}
		if to, ok := w.port(buffer[:n]); ok {
			w.send(from, to, buffer[:n])
		}
	}
}

// port returns the destination port of an IPv4 packet.
func (w *netSwitch) port(b []byte) (int, bool) {
	if len(b) < 20 || b[0]>>4 != 4 {
		return 0, false
	}
	switch host := int(b[19]); {
	case host == 254:
		return clients, true
	case host > 0 && host < ports:
		return host, true
	}
	return 0, false
}

func (w *netSwitch) send(from, to int, b []byte) {
	w.mu.Lock()
	is := w.impairment[from][to]
	w.mu.Unlock()
	if is.cut || is.loss > 0 && rand.Float64() < is.loss {
		return
	}
	p := packet{bytes: append([]byte(nil), b...)}
	if is.delay > 0 || is.jitter > 0 {
		p.due = time.Now().Add(is.delay + time.Duration(rand.Int64N(int64(is.jitter)+1)))
	}
	select {
	case w.link[from][to] <- p:
	default: // the queue is full; drop the packet
	}
}

// deliver writes the packets of one link in order, each after its delay.
func (w *netSwitch) deliver(link <-chan packet, to *os.File) {
	for p := range link {
		if !p.due.IsZero() {
			<-time.After(time.Until(p.due))
		}
		_, _ = to.Write(p.bytes) // the packet is lost if the device is down
	}
}

func (w *netSwitch) close() {
	for _, f := range w.tun {
		_ = f.Close()
	}
	w.done.Wait()
}

// set sets the impairment of the link from one port to another.
func (w *netSwitch) set(from, to int, is impairment) {
	if is != (impairment{}) {
		w.timeline.logf("link from %s to %s: %+v", portName(from), portName(to), is)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.impairment[from][to] = is
}

func portName(port int) string {
	if port == clients {
		return "clients"
	}
	return fmt.Sprint("n", port)
}

// impairNode impairs the links between a node and all other nodes, and its links to clients if withClients is true.
func (w *netSwitch) impairNode(node int, out, in impairment, withClients bool) {
	for other := range ports {
		if other == node || other == clients && !withClients {
			continue
		}
		w.set(node, other, out)
		w.set(other, node, in)
	}
}

// healAll removes all impairments.
func (w *netSwitch) healAll() {
	w.timeline.logf("all links are healed")
	w.mu.Lock()
	defer w.mu.Unlock()
	w.impairment = [ports][ports]impairment{}
}

func run(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
}
