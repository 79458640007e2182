// Package webhook serves entities over HTTP. Each task is a POST to a configured URL, and the response contains the
// decisions. docs/reference/webhook.yaml specifies the endpoint.
//
// The endpoint is stateless, so every task is cold. A request contains the state cached by the server, or the newest
// snapshot and the events after it. The server caches the state in the response for the next request.
//
// At most Config.InFlight requests are in flight, and each is subject to a timeout. Every response or error becomes a
// result: a decision, a retry, or a failure of that task alone. The package does not retry failed requests. Their
// commands may have been decided, but nothing was stored, so callers can safely resend them.
package webhook
