// Package arch defines the module's layers (layers.go), and the few further limits on imports (imports.go and
// dependencies.go).
//
// Its tests parse every Go file of the module, regardless of build constraints. They fail on a forbidden import, and on
// violations of the project's coding rules. The layering is what allows a package to be understood, tested and replaced
// on its own.
//
// The package refers to other packages by name only, and no package imports it.
package arch
