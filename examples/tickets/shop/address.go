package shop

import (
	"crypto/sha256"
	"fmt"

	"github.com/gesta-db/gesta/client"
)

// addressKey returns the key of a normalized e-mail address. It is a hash, because erasure does not remove keys. A
// production system should use an HMAC with a secret, so that the address cannot be guessed from the key.
func addressKey(email string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(email))) }

// Address is the state of an e-mail address.
type Address struct {
	Owner string `json:"owner"` // the key of an account, or empty
}

// The commands of an address.
type (
	// Claim makes an account the owner.
	Claim struct {
		Account string `json:"account"`
	}
	// Free ends an account's ownership.
	Free Claim
)

// The events of an address.
type (
	AddressClaimed Claim
	AddressFreed   struct{}
)

// Addresses defines the kind "address".
var Addresses = &client.Entity[Address, any, any]{
	Kind:     "address",
	Sends:    []string{"account"},
	Decide:   Address.decide,
	Fold:     Address.fold,
	Commands: client.Commands[any]{"Claim": Claim{}, "Free": Free{}},
	Events:   client.Events[any]{"AddressClaimed": {0: AddressClaimed{}}, "AddressFreed": {0: AddressFreed{}}},

	StateVersion: 1,
}

func (a Address) decide(command any, _ *client.About) (Decision, error) {
	switch c := command.(type) {
	case Claim:
		if a.Owner != "" {
			return reject("taken", "the address belongs to another account")
		}
		return emit(AddressClaimed(c), client.Send("account", c.Account, "ConfirmClaim", ConfirmClaim{}))
	case Free:
		if a.Owner == c.Account {
			return emit(AddressFreed{})
		}
	}
	return Decision{}, nil
}

func (Address) fold(event any) Address {
	if e, ok := event.(AddressClaimed); ok {
		return Address{Owner: e.Account}
	}
	return Address{}
}
