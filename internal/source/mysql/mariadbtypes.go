package mysql

import (
	"fmt"
	"net/netip"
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
		return fmt.Appendf(to, "%x-%x-%x-%x-%x", value[:4], value[4:6], value[6:8], value[8:10], value[10:]), nil
	case typ == "inet4" && len(value) == 4, typ == "inet6" && len(value) == 16:
		address, _ := netip.AddrFromSlice(value)
		return address.AppendTo(to), nil
	}
	return nil, fmt.Errorf("a value of type %s has %d bytes", typ, len(value))
}
