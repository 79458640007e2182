// Package admin defines the admin API: the calls that manage and inspect a server, as opposed to appends, reads and
// commands.
//
// A call consists of an rpc in a .proto file of api/gesta/v1, a method of the generated server interface, and an entry
// in calls.go that gives its required permission and HTTP route. Everything else is derived from these: the gRPC
// service, the HTTP route, the JSON encoding of requests and responses, and the OpenAPI description, which uses the
// comments of the .proto file. Start reading at calls.go.
//
// JSON is encoded by encoding/json from generated struct types, so it is equally strict and stable:
//   - Members have the names and order of the fields in the .proto file.
//   - A duration is a number of seconds, and its name ends in _seconds.
//   - A fixed64 is a random ID. It is written in hexadecimal, because it is too large for a JavaScript number.
//   - An unset field is null, or omitted if it is declared optional.
//   - A response that wraps a single message is written as that message. A response without fields has status 204.
//   - The "more" field of a list is replaced by the URL of the next page.
//
// The package neither implements nor authorizes calls, and has no transport. The gateway authorizes and dispatches them
// for the gRPC and HTTP servers.
package admin
