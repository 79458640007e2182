package mysql

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/gesta-db/gesta/internal/base/errs"
	address "github.com/gesta-db/gesta/internal/connector/mysql"
)

const (
	// defaultHeartbeat is the interval at which an idle server sends heartbeats. Draining an idle source waits for one.
	defaultHeartbeat = time.Second
	// readTimeout is how long a connection may be silent before it is considered dead.
	readTimeout = 35 * time.Second
)

// dump is a session that streams the server's binlog events.
type dump struct {
	*client.Conn
}

// timeoutConn is a connection whose reads fail after readTimeout.
type timeoutConn struct{ net.Conn }

func (c timeoutConn) Read(b []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(readTimeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

// dial connects with the go-mysql client, because the SQL driver cannot request a binlog stream.
func dial(ctx context.Context, a *address.Address) (*client.Conn, error) {
	dialer := &net.Dialer{Timeout: readTimeout}
	open := func(options ...client.Option) (*client.Conn, error) {
		return client.ConnectWithDialer(ctx, "tcp", net.JoinHostPort(a.Host, a.Port), a.User, a.Password, "",
			func(ctx context.Context, network, to string) (net.Conn, error) {
				c, err := dialer.DialContext(ctx, network, to)
				return timeoutConn{c}, err
			}, options...)
	}
	if a.TLS == nil {
		return open()
	}
	c, err := open(func(c *client.Conn) error {
		c.SetTLSConfig(a.TLS)
		return nil
	})
	if err != nil && a.Preferred && strings.Contains(err.Error(), "does not support TLS") {
		return open()
	}
	return c, err
}

// startDump requests all transactions except the known ones. serverID must be unique among the server's replicas.
func startDump(ctx context.Context, s *settings, serverID uint32, known gtids) (dump, error) {
	heartbeat := cmp.Or(s.heartbeat, defaultHeartbeat)
	c, err := dialBinlog(ctx, s)
	if err != nil {
		return dump{}, err
	}
	defer context.AfterFunc(ctx, func() {
		defer errs.Contain(ctx)
		closeConn(c)
	})()
	// Request the server's checksums so that they can be verified. Raise the write timeout, because the source stops
	// reading while an append is slow.
	settings := []string{
		"set @source_binlog_checksum = @@global.binlog_checksum, @master_binlog_checksum = @@global.binlog_checksum",
		fmt.Sprintf("set @source_heartbeat_period = %[1]d, @master_heartbeat_period = %[1]d", heartbeat.Nanoseconds()),
		"set net_write_timeout = 3600",
	}
	if known.mariadb {
		settings = append(settings, "set @mariadb_slave_capability = 4", "set @slave_connect_state = '"+known.String()+"'", "set @slave_gtid_strict_mode = 1")
	} else { // the server closes the older of two sessions with the same UUID
		name := fmt.Sprintf("%08x-6765-7374-6100-000000000000", serverID)
		settings = append(settings, "set @replica_uuid = '"+name+"', @slave_uuid = '"+name+"'")
	}
	for _, one := range settings {
		if _, err = c.Execute(one); err != nil {
			closeConn(c)
			return dump{}, err
		}
	}
	c.ResetSequence()
	if err = c.WritePacket(dumpCommand(serverID, known)); err != nil {
		closeConn(c)
		return dump{}, err
	}
	return dump{c}, nil
}

// closeConn closes the network connection. Unlike the library's Close, it is safe during a concurrent read.
func closeConn(c *client.Conn) { _ = c.Conn.Conn.Close() }

// dumpCommand returns the binlog dump command, preceded by four bytes for the packet header.
func dumpCommand(serverID uint32, known gtids) []byte {
	const fromStart = 4 // the first event follows the file's magic number
	b := make([]byte, 4, 64)
	if known.mariadb {
		b = binary.LittleEndian.AppendUint32(append(b, mysql.COM_BINLOG_DUMP), fromStart)
		b = binary.LittleEndian.AppendUint16(b, 0)
		return binary.LittleEndian.AppendUint32(b, serverID)
	}
	b = binary.LittleEndian.AppendUint16(append(b, mysql.COM_BINLOG_DUMP_GTID), 0)
	b = binary.LittleEndian.AppendUint32(b, serverID)
	b = binary.LittleEndian.AppendUint32(b, 0) // empty file name
	b = binary.LittleEndian.AppendUint64(b, fromStart)
	set, err := mysql.ParseMysqlGTIDSet(known.String())
	if err != nil {
		panic(err) // unreachable: this package formatted the set
	}
	encoded := set.Encode()
	return append(binary.LittleEndian.AppendUint32(b, uint32(len(encoded))), encoded...)
}

// errEnded means that the server ended the binlog stream without an error.
var errEnded = errors.New("the server closed the binlog stream")

// next returns the next encoded event.
func (d dump) next() ([]byte, error) {
	packet, err := d.ReadPacket()
	if err != nil {
		return nil, err
	}
	if len(packet) == 0 {
		return nil, errors.New("the server sent an empty packet")
	}
	switch packet[0] {
	case mysql.OK_HEADER:
		return packet[1:], nil
	case mysql.ERR_HEADER:
		return nil, d.HandleErrorPacket(packet)
	}
	return nil, errEnded
}
