// Package authz implements access control: it decides whether an authenticated caller may perform an action.
//
// It guarantees the following:
//   - [Policy.Decide] makes every decision, so all servers get the same result. A decision names the rule behind it.
//   - Rules only grant permissions. A request that no rule allows is denied in enforced mode, and only recorded in
//     permissive mode. The code calls these modes closed and open.
//   - Blocks take precedence over rules. A revoked or expired token grants nothing.
//   - Decisions are cached in the caller's [Identity] until the policy changes, so the number of rules does not affect
//     the cost of a call.
//   - A long-lived call that holds a [Grant] is notified when it loses its permission, whatever the cause.
//
// The package does not store tokens or rules, and does not authenticate callers; see package authn. It has no clock:
// the owner of an [Enforcer] supplies the time by calling Tick.
//
// Start reading at [Enforcer.Allow].
package authz
