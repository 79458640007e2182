//go:build !linux

package mysql

import "syscall"

// setUserTimeout does nothing on this platform, where only keepalive probes detect a dead peer.
func setUserTimeout(_, _ string, _ syscall.RawConn) error { return nil }
