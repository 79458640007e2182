//go:build linux || darwin

package vfs

import (
	"errors"
	"syscall"
)

// IsNoSpace reports whether err means that the volume is full or the user's quota is exceeded.
func IsNoSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
