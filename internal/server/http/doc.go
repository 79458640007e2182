// Package http serves the HTTP and JSON API by translating requests to the gateway: appends, reads, entities, cursors,
// the admin API, and the health, readiness, version and metrics endpoints. The API is specified in openapi.yaml; the
// tests validate every route, parameter and response against it.
//
// It guarantees the following:
//   - Errors are RFC 9457 problem documents with a code from package errs, mapped in problem.go. They name a field as
//     it appears in the request, whatever the request's format.
//   - Unknown fields, parameters and members are rejected, never ignored.
//   - JSON data is stored exactly as posted, and returned exactly as stored.
//   - A key can be any string, because paths are split before they are decoded and are never cleaned.
//   - The ID of a server-sent event is its position. A client that reconnects with the last ID receives every later
//     event once, in order.
//   - A streaming response that ends early reports the error, so that it never looks complete. Server-sent events end
//     with a problem event; NDJSON ends with a problem line and an aborted response. [Server.Close] ends reads in
//     follow mode and lets other requests finish.
//   - Memory is bounded: a body by the limits, a connection by its bytes in flight, a page by 4 MiB plus one event, and
//     a waiting reader by the cost of its connection. [Settings] limits the time that slow clients can take.
//
// Start reading at [Server.ServeHTTP] and the route table in route.go.
//
// # Terms
//
//   - Native JSON is Gesta's own format for events, as opposed to CloudEvents.
//   - A member is a key and its value in a JSON object (RFC 8259).
//   - A page is a read response of bounded size. A streaming response (NDJSON or server-sent events) is unbounded.
//   - A read in follow mode waits for new events at the end of the log, like tail -f.
//   - A position is an opaque token from which a read can resume.
//   - A budget limits the bytes in flight on a connection or node; see [gateway.Budget].
//
// # Parsing append requests
//
// Package event validates all append requests. Native JSON is transcoded field by field into the wire encoding of
// gesta.v1.AppendRequest, without intermediate Go values, and passed to that package. CloudEvents (structured, batch or
// binary) are parsed by package cloudevents, which import and export also use. Validation errors name Protobuf fields,
// and are translated to the field names of the request.
package http
