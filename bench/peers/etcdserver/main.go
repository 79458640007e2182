// Command etcdserver runs etcd, built from its Go module so that the benchmarked version is pinned.
package main

import (
	"os"

	"go.etcd.io/etcd/server/v3/etcdmain"
)

func main() { etcdmain.Main(os.Args) }
