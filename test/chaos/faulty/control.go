package main

import (
	"bufio"
	"fmt"
	"net"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
)

// control executes the commands received on the control socket.
type control struct {
	disk *faultfs.FS
	wall *skewedClock
}

func listen(socket string, c *control) error {
	l, err := net.Listen("unix", socket)
	if err != nil {
		return err
	}
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go c.serve(conn)
		}
	}()
	return nil
}

func (c *control) serve(conn net.Conn) {
	defer conn.Close()
	for in := bufio.NewScanner(conn); in.Scan(); {
		reply := "ok"
		if err := c.do(strings.Fields(in.Text())); err != nil {
			reply = err.Error()
		}
		fmt.Fprintln(conn, reply)
	}
}

// do executes one command.
func (c *control) do(words []string) (err error) {
	if len(words) == 0 {
		return fmt.Errorf("empty command")
	}
	switch rest := words[1:]; {
	case words[0] == "heal" && len(rest) == 0:
		c.disk.Heal()
	case words[0] == "delay" && len(rest) == 3:
		r := faultfs.Rule{Path: rest[1]}
		if r.Op, err = operation(rest[0]); err != nil {
			return err
		}
		if r.Delay, err = time.ParseDuration(rest[2]); err != nil {
			return err
		}
		c.disk.Fail(r)
	case words[0] == "fail" && len(rest) == 4:
		r := faultfs.Rule{Path: rest[1]}
		if r.Op, err = operation(rest[0]); err != nil {
			return err
		}
		if r.Err = failures[rest[2]]; r.Err == nil {
			return fmt.Errorf("unknown error name %s", rest[2])
		}
		if r.Times, err = strconv.Atoi(rest[3]); err != nil {
			return err
		}
		c.disk.Fail(r)
	case words[0] == "clock" && len(rest) == 1:
		d, err := time.ParseDuration(rest[0])
		if err != nil {
			return err
		}
		c.wall.set(d)
	case words[0] == "drift" && len(rest) == 1:
		ppm, err := strconv.ParseFloat(rest[0], 64)
		if err != nil {
			return err
		}
		c.wall.drift(ppm / 1e6)
	default:
		return fmt.Errorf("unknown command %q", words)
	}
	return nil
}

var failures = map[string]error{"EIO": syscall.EIO, "ENOSPC": syscall.ENOSPC}

// operation returns the file system operation with the given name.
func operation(name string) (faultfs.Op, error) {
	for op := faultfs.Op(1); op <= faultfs.Any; op <<= 1 {
		if op.String() == name {
			return op, nil
		}
	}
	return 0, fmt.Errorf("unknown operation %s", name)
}
