// Command local wraps a server binary for this platform in a wheel and in npm packages, for `make packages`.
//
//	go run ./local -to DIR BINARY
package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/gesta-db/gesta/deploy/release/wrap"
)

func main() {
	root := flag.String("root", "../..", "Gesta source directory")
	to := flag.String("to", ".", "output directory")
	flag.Parse()
	if flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "usage: local [-root DIR] [-to DIR] BINARY")
		os.Exit(2)
	}
	packages := wrap.Packages{
		Root:     *root,
		To:       *to,
		Binaries: []wrap.Binary{{Platform: runtime.GOOS + "/" + runtime.GOARCH, File: flag.Arg(0)}},
		Licenses: []string{filepath.Join(*root, "LICENSE")},
		// With a fixed time, the packages of an unchanged binary still match the checksums in a project's lock file.
		At:    time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC),
		Local: true,
	}
	if _, err := packages.Write(); err != nil {
		fmt.Fprintln(os.Stderr, "cannot package the server:", err)
		os.Exit(1)
	}
}
