// Package starter tests the projects that "gesta init" writes, as a new user would. It contains only tests.
//
// Each test generates a project outside the checkout, in a path with a space. It installs the project, runs its tests
// and linters, and uses it under the "gesta dev" command that init has printed. Python and TypeScript install from built
// packages, and use only the server in those packages.
//
// CI runs the linters of every template, but uses only the Python project. The others are in the long tier.
package starter
