// Package subscriptionadmin serves the Subscriptions service: the management calls, and the calls of consumers.
//
// Any node accepts a management call and broadcasts it to the others, each of which applies it to its own lanes. A
// shard that no node covers is reported, not skipped.
package subscriptionadmin
