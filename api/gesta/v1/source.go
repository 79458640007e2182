package gestav1

import "embed"

// Source contains the .proto files of this package with their comments, for generating clients and documenting the
// protocol.
//
//go:embed *.proto
var Source embed.FS
