// Command faulty is gesta on a disk and a clock that can be made to fail, for the tests in test/chaos. Nothing of it is in the
// released binary.
//
// It is the same command line. Beside it, it listens on the Unix socket that FAULTY_CONTROL names. Each connection brings lines, and
// each line is answered by one: "ok", or what is wrong with it.
//
//	delay OP GLOB DURATION    operations wait before they are done: "delay sync * 300ms"
//	fail OP GLOB ERROR TIMES  operations fail, so many times, or always for 0: "fail sync /data/shards/0001/* EIO 1"
//	heal                      the disk is well again
//	clock DURATION            the clock is that much ahead of the machine's, or behind it: "clock -10m"
//	drift PPM                 from now on it gains so many microseconds a second
//
// A glob without a slash is about the name that a file was made or opened with, one with a slash about its whole path. What the index keeps beside the log does not go
// through this disk: it is derived, and lost at will.
package main

import (
	"fmt"
	"os"

	"github.com/gesta-db/gesta/internal/cli"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/vfs"
	"github.com/gesta-db/gesta/internal/vfs/faultfs"
)

func main() {
	disk, wall := faultfs.New(vfs.OS()), &wall{}
	if socket := os.Getenv("FAULTY_CONTROL"); socket != "" {
		if err := listen(socket, &control{disk: disk, wall: wall}); err != nil {
			fmt.Fprintln(os.Stderr, "faulty:", err)
			os.Exit(1)
		}
	}
	world := cli.Process("faulty")
	world.Node = []node.Option{node.WithFS(disk), node.WithClock(wall)}
	os.Exit(cli.Main(os.Args[1:], world))
}
