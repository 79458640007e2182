package mysql

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/gesta-db/gesta/internal/errs"
	address "github.com/gesta-db/gesta/internal/mysql"
)

const (
	// heartbeat is how often a server that has nothing to say gives a sign of life. Who drains a quiet source waits for one.
	heartbeat = time.Second
	// silence is how long nothing comes before the connection is dead.
	silence = 35 * time.Second
)

// dump is a session that gives the server's binlog, event by event.
type dump struct {
	*client.Conn
}

// alive is a connection that fails when nothing comes for too long.
type alive struct{ net.Conn }

func (a alive) Read(b []byte) (int, error) {
	if err := a.SetReadDeadline(time.Now().Add(silence)); err != nil {
		return 0, err
	}
	return a.Conn.Read(b)
}

// dial opens a session of the library's client, which alone can ask for a binlog.
func dial(ctx context.Context, a *address.Address) (*client.Conn, error) {
	dialer := &net.Dialer{Timeout: silence}
	open := func(options ...client.Option) (*client.Conn, error) {
		return client.ConnectWithDialer(ctx, "tcp", net.JoinHostPort(a.Host, a.Port), a.User, a.Password, "",
			func(ctx context.Context, network, to string) (net.Conn, error) {
				c, err := dialer.DialContext(ctx, network, to)
				return alive{c}, err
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

// startDump asks for all transactions but those that are known. No other client has the number.
func startDump(ctx context.Context, a *address.Address, number uint32, known gtids) (dump, error) {
	c, err := dial(ctx, a)
	if err != nil {
		return dump{}, err
	}
	defer context.AfterFunc(ctx, func() {
		defer errs.Contain(ctx)
		hangUp(c)
	})()
	// The checksums that the server has written are held against what comes. An append can take long, and nobody reads meanwhile.
	settings := []string{
		"set @source_binlog_checksum = @@global.binlog_checksum, @master_binlog_checksum = @@global.binlog_checksum",
		fmt.Sprintf("set @source_heartbeat_period = %[1]d, @master_heartbeat_period = %[1]d", heartbeat.Nanoseconds()),
		"set net_write_timeout = 3600",
	}
	if known.mariadb {
		settings = append(settings, "set @mariadb_slave_capability = 4", "set @slave_connect_state = '"+known.String()+"'", "set @slave_gtid_strict_mode = 1")
	} else { // a server ends the older of two sessions with one name
		name := fmt.Sprintf("%08x-6765-7374-6100-000000000000", number)
		settings = append(settings, "set @replica_uuid = '"+name+"', @slave_uuid = '"+name+"'")
	}
	for _, one := range settings {
		if _, err = c.Execute(one); err != nil {
			hangUp(c)
			return dump{}, err
		}
	}
	c.ResetSequence()
	if err = c.WritePacket(dumpCommand(number, known)); err != nil {
		hangUp(c)
		return dump{}, err
	}
	return dump{c}, nil
}

// hangUp ends a session also while somebody reads from it, which the library's own end does not bear. The server notices.
func hangUp(c *client.Conn) { _ = c.Conn.Conn.Close() }

// dumpCommand begins with four bytes for the packet's header.
func dumpCommand(number uint32, known gtids) []byte {
	const fromStart = 4 // no file can begin earlier
	b := make([]byte, 4, 64)
	if known.mariadb {
		b = binary.LittleEndian.AppendUint32(append(b, mysql.COM_BINLOG_DUMP), fromStart)
		b = binary.LittleEndian.AppendUint16(b, 0)
		return binary.LittleEndian.AppendUint32(b, number)
	}
	b = binary.LittleEndian.AppendUint16(append(b, mysql.COM_BINLOG_DUMP_GTID), 0)
	b = binary.LittleEndian.AppendUint32(b, number)
	b = binary.LittleEndian.AppendUint32(b, 0) // no file is named
	b = binary.LittleEndian.AppendUint64(b, fromStart)
	set, err := mysql.ParseMysqlGTIDSet(known.String())
	if err != nil {
		panic(err) // it is written here
	}
	encoded := set.Encode()
	return append(binary.LittleEndian.AppendUint32(b, uint32(len(encoded))), encoded...)
}

var errEnded = errors.New("the server closed the binlog stream")

// next gives the bytes of the next event.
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
