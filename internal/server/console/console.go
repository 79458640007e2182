// Package console embeds the web console's static files.
//
// The directory dist is generated from the sources in /console by `make console`. It is committed, so that `go build`
// needs no Node.js. Only the gesta binary imports this package, so programs that embed a node do not carry the files.
package console

import (
	"embed"
	"io/fs"
)

//go:embed dist
var files embed.FS

// Files returns the console's files. They form a flat directory whose entry point is index.html.
func Files() fs.FS {
	dist, err := fs.Sub(files, "dist")
	if err != nil {
		panic(err) // unreachable: the name is valid
	}
	return dist
}
