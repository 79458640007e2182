// Package shop models a ticket shop as five entity kinds that cooperate through actions.
//
// An order is a saga. It asks a show to hold seats, sets a timer for the end of the reservation, and charges a wallet.
// If the reservation expires, the order releases the seats, and refunds a charge that succeeds too late.
//
// An account has a unique e-mail address. Each address is an entity, which accepts only one owner at a time.
//
// Amounts are in the smallest unit of the currency.
package shop

import "github.com/gesta-db/gesta/client"

// Kinds lists the entity kinds of the shop.
var Kinds = []client.Kind{Orders, Shows, Wallets, Accounts, Addresses}

// Decision is the result of a command.
type Decision = client.Decision[any]

// emit returns a decision with one event and the actions that follow from it.
func emit(event any, actions ...client.Action) (Decision, error) {
	return Decision{Events: []any{event}, Actions: actions}, nil
}

// reject returns the rejection of a command.
func reject(code, format string, values ...any) (Decision, error) {
	return Decision{}, client.Reject(code, format, values...)
}
