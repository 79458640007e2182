// Package starter embeds the projects that "gesta init" writes, one directory for each language.
//
// A template is an ordinary project with two exceptions. Text such as {{gesta}} stands for the source of the SDK, and
// the suffix .template is removed from a file's name. A go.mod needs that suffix, because embed skips nested modules.
package starter

import "embed"

// Templates contains the projects. Names that start with a dot or an underscore are left out unless they are listed
// here, so a cache such as __pycache__ never reaches the binary.
//
//go:embed * */.gitignore typescript/.npmrc
var Templates embed.FS
