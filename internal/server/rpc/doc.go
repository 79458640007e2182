// Package rpc is the common base of the gRPC servers, independent of the services that they offer.
//
// A protocol package embeds a [Server], registers its services on it as on a grpc.Server, and translates their calls to
// the gateway. The Server provides the following:
//   - Until Open is called, calls fail with unavailable and the reason why the node is not ready. Health and
//     reflection work from the start.
//   - Every connection has a budget of bytes in flight. Partially received requests do not count against it; their
//     number and duration are limited instead.
//   - Every failure carries a google.rpc.ErrorInfo with a code from package errs, unless the protocol defines its own
//     errors.
//   - Calls are traced. They time out slightly before the client's deadline, so that the client learns the cause.
//   - Close lets calls in flight finish. It ends health watches and reflection streams with unavailable and the detail
//     reason = draining.
//   - Programs that embed the node call the same services without sockets; see [Server.Connect].
//
// Servers that do not face clients, such as the peer transport, use [Codec], [ToStatus], [Settings] and [Stop] on their
// own.
//
// The package implements no services except health and reflection. Start reading at [Server.RegisterService].
package rpc
