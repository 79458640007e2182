// Package stalls tests the health model: every background component reports a problem that names the cause when an
// obstacle stops it, and a healthy cluster reports none.
package stalls
