//go:build unix

package command

import (
	"os"
	"os/user"
	"strconv"
	"syscall"
)

// ownerOf returns the name of the user who owns a file, or "" if it cannot be determined.
func ownerOf(file string) string {
	info, err := os.Stat(file)
	if err != nil {
		return ""
	}
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return ""
	}
	id := strconv.FormatUint(uint64(s.Uid), 10)
	if who, err := user.LookupId(id); err == nil {
		return who.Username
	}
	return "#" + id
}
