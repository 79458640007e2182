// Command faulty is gesta with disk and clock fault injection, for the tests in test/chaos. It is not part of the
// released binary.
//
// It has the same command line as gesta, and also listens on the Unix socket named by FAULTY_CONTROL. Each line is a
// command, and the reply is one line: "ok" or an error message.
//
//	delay OP GLOB DURATION    delay operations: "delay sync * 300ms"
//	fail OP GLOB ERROR TIMES  fail operations TIMES times, or always if 0: "fail sync /data/shards/0001/* EIO 1"
//	heal                      remove all disk faults
//	clock DURATION            offset the clock from the machine's: "clock -10m"
//	drift PPM                 make the clock gain PPM microseconds per second
//
// A glob without a slash matches the name that a file was created or opened with, and a glob with a slash matches its
// full path. Index files bypass this file system, because they are derived from the log and can be rebuilt.
package main

import (
	"fmt"
	"os"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/cli"
	"github.com/gesta-db/gesta/internal/node"
)

func main() {
	disk, wall := faultfs.New(vfs.OS()), &skewedClock{}
	if socket := os.Getenv("FAULTY_CONTROL"); socket != "" {
		if err := listen(socket, &control{disk: disk, wall: wall}); err != nil {
			fmt.Fprintln(os.Stderr, "faulty:", err)
			os.Exit(1)
		}
	}
	process := cli.ProcessEnvironment("faulty")
	process.Node = []node.Option{node.WithFS(disk), node.WithClock(wall)}
	os.Exit(cli.Main(os.Args[1:], process))
}
