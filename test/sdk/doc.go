// Package sdk runs those of the examples that are not written in Go, and the read sides of all languages. It has tests
// alone.
//
// Each handler is held against the protocol (client/conformance) and then serves the real server's entities. A read side
// finds accounts there, and is killed in between. What they need is installed from their language's registry, once: into the
// folder that EXAMPLES_CACHE names, by default gesta/examples in the user's cache folder. Without the language, or with a
// registry that cannot be reached, the test is skipped and says why.
//
// With all installed the tests take some 20 seconds, and the time to build the binaries.
package sdk
