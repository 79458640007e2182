// Package authn authenticates callers and serves the token and access control API.
//
// It guarantees the following:
//   - Only a token's hash is stored. The secret appears once, in the response that creates the token.
//   - An acknowledged change is in effect on this node, and the response lists the nodes that have not confirmed it.
//   - Before rejecting an unknown token, a node refreshes its state in case another node has just created it.
//     Concurrent lookups share one refresh.
//   - Enabling enforced mode fails, with the reasons, if it would lock out a caller or a prerequisite is missing.
//   - Even in permissive mode, only a trusted caller may change access control or use the node's secrets; see
//     [Authorizer] and [AdminAuth].
//
// The node supplies storage and peer communication through [Options]. Package authz evaluates the rules, and package
// oidc validates tokens from external issuers. Start reading at [Server.Identify] and [Server.Update].
package authn
