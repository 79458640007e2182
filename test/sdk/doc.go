// Package sdk tests the example handlers that are not written in Go, and the example read sides in all languages. It
// contains only tests.
//
// Each handler runs the protocol conformance suite (client/conformance) and then serves entities for a real server.
// Each read side indexes accounts and is killed and restarted along the way. Dependencies are installed once from the
// language's package registry into the directory named by EXAMPLES_CACHE, which defaults to gesta/examples in the
// user's cache directory. A test is skipped if the language is not installed or its registry is unreachable.
//
// Once the dependencies are installed, the tests take about 20 seconds plus the time to build the binaries.
package sdk
