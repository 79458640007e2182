// Command faulty is gesta with disk and clock fault injection, for the tests in test/chaos. It is not part of the
// released binary. The page cache of its views is so small that it evicts. Without FAULTY_CONTROL, nothing else differs.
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
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/internal/view"
)

func main() {
	process := cli.ProcessEnvironment("faulty")
	process.Node = []node.Option{node.WithViews(startViews)}
	if socket := os.Getenv("FAULTY_CONTROL"); socket != "" {
		disk, wall := faultfs.New(vfs.OS()), &skewedClock{}
		if err := listen(socket, &control{disk: disk, wall: wall}); err != nil {
			fmt.Fprintln(os.Stderr, "faulty:", err)
			os.Exit(1)
		}
		process.Node = append(process.Node, node.WithFS(disk), node.WithClock(wall))
	}
	os.Exit(cli.Main(os.Args[1:], process))
}

func startViews(h *node.ViewHost) (node.ViewService, error) {
	return viewnode.StartWith(h, view.Sizes{CachePages: 4})
}
