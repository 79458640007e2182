// Package authz decides who may do what.
//
// # What it promises
//
//   - One function decides: Policy.Decide. Whoever asks gets the same answer, and learns which rule gave it.
//   - Rules only allow. What no rule allows is refused in a closed cluster, and noted in an open one, where nobody is refused.
//   - A block counts before any rule is read. A token that was revoked, or whose time is over, is nobody's.
//   - A decision is remembered in the identity that asked, until another policy holds: many rules cost a call nothing.
//   - An open call that holds a Grant learns when its right ends, whatever ended it.
//
// # What it does not know
//
// Where tokens and rules are kept, how a caller proves who it is, and what a topic is. It has no clock: whoever owns a Judge tells it the time.
package authz
