package mysql

import (
	"context"
	"net"
	"time"
)

// deadPeerTimeout is how long the server may leave data or keepalive probes unacknowledged. Without it, detecting a
// vanished server takes about 15 minutes. A busy server still acknowledges probes, however long its query runs.
const deadPeerTimeout = 30 * time.Second

func dial(ctx context.Context, network, address string) (net.Conn, error) {
	probes := net.KeepAliveConfig{Enable: true, Idle: deadPeerTimeout / 3, Interval: deadPeerTimeout / 6, Count: 4}
	d := net.Dialer{KeepAliveConfig: probes, Control: setUserTimeout}
	return d.DialContext(ctx, network, address)
}
