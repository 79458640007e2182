// Package rpc is what every gRPC door stands on, whichever protocol it speaks.
//
// A door of its own is a package that embeds a [Door], registers its services on it as on a grpc.Server, and translates
// their calls to the gateway. What it gets with that:
//   - Until Open, calls end with unavailable and what the node waits for. Health and reflection answer from the
//     beginning.
//   - Every connection has a budget of bytes in flight. Requests that are not whole yet are not counted; how many of
//     these there are, and for how long, is bounded.
//   - Every failure carries google.rpc.ErrorInfo with a code of the error table, unless the door's protocol has errors
//     of its own.
//   - Calls are traced, and end a moment before their callers stop waiting, so that these learn why.
//   - Close lets what is under way finish, and ends health watches and reflection with unavailable and the detail
//     reason = draining.
//   - Programs that have the node inside call the same services without sockets (Connect).
//
// The parts serve alone too, for doors that are for no clients: the codec, the statuses, a server's options, Stop.
//
// It knows no service but health and reflection.
package rpc
