//go:build !linux

package vfs

import (
	"errors"
	"os"
)

// PunchHole returns errors.ErrUnsupported, because it is implemented only for Linux.
func PunchHole(*os.File, int64, int64) error { return errors.ErrUnsupported }
