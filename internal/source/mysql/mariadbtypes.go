package mysql

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"uuid"
)

// identifyBinary determines the type of a column that MariaDB's binlog shows as binary(length). It returns false if
// several types are possible and declared, the column's entry in declaredTypes, is none of them.
func (c *column) identifyBinary(length int, declared string) bool {
	if length == 16 && (declared == "uuid" || declared == "inet6") || length == 4 && declared == "inet4" {
		c.mariadbType = declared
		return true
	}
	return length != 16 && length != 4 || declared == declaredBinary
}

// appendMariaDBType appends the text form of a MariaDB uuid, inet4 or inet6 value.
func appendMariaDBType(to []byte, typ string, value []byte) ([]byte, error) {
	switch {
	case typ == "uuid" && len(value) == 16:
		return uuid.UUID(value).AppendText(to)
	case typ == "inet4" && len(value) == 4:
		return netip.AddrFrom4([4]byte(value)).AppendTo(to), nil
	case typ == "inet6" && len(value) == 16:
		return appendInet6(to, value), nil
	}
	return nil, fmt.Errorf("a value of type %s has %d bytes", typ, len(value))
}

// appendInet6 appends an address as MariaDB displays it, so that the stream and snapshots have the same keys. Unlike
// RFC 5952, MariaDB also abbreviates a single zero group, and writes an IPv4-compatible address in dotted notation.
func appendInet6(to, address []byte) []byte {
	groups := make([]string, 8)
	var start, end, zeros int // groups[start:end] is the first of the longest runs of zeros
	for i := range groups {
		groups[i] = strconv.FormatUint(uint64(binary.BigEndian.Uint16(address[2*i:])), 16)
		if zeros++; groups[i] != "0" {
			zeros = 0
		} else if zeros > end-start {
			start, end = i+1-zeros, i+1
		}
	}
	if start == 0 && (end == 6 || end == 5 && groups[5] == "ffff") {
		groups = append(groups[:6], netip.AddrFrom4([4]byte(address[12:])).String())
	}
	if end > 0 {
		to = append(append(to, strings.Join(groups[:start], ":")...), "::"...)
	}
	return append(to, strings.Join(groups[end:], ":")...)
}
