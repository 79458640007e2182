// Package conformance tests whether a handler, written in any language, implements the handler protocol.
//
// It acts as the server. A handler attaches to it through gesta.v1.Runtime and receives the frames of a script, and its
// results are compared with the expected ones. The built-in scripts use the kind "account", which
// docs/guides/testing-handlers.md describes and the Go, Python and TypeScript examples implement. Use [Parse] to load
// scripts for other kinds.
//
// A script has one step per line:
//
//	# …           a comment
//	> FRAME       sends a ServerFrame, written as JSON
//	< RESULT      waits for the Result with this task_id, which must match
//	credit N      waits until the handler has granted exactly N credits in addition to those in its Hello
//	drain         asks the handler to drain; it must send Goodbye or close its side of the stream
//	end           closes the connection; the handler must attach again
//
// JSON members are named as in the .proto files. The value of a "data" member is the JSON that the bytes contain; other
// bytes are written as {"base64": "…"}. A result matches if it has all expected members with the same values.
// Additional members are allowed, lists must have the same length, and "*" matches any value that is present. A script
// that does not finish with drain or end has an implicit end.
package conformance
