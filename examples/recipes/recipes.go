// Package recipes is the Go code of the application guides in docs/guides. examples/python and examples/typescript have
// the same recipes.
package recipes

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
)

// The commands and events of wallets and orders. Add and Place are both.
type (
	Add struct {
		Amount int `json:"amount"`
	}
	Charge struct {
		Order  string `json:"order"`
		Amount int    `json:"amount"`
	}
	Place struct {
		Wallet string `json:"wallet"`
		Amount int    `json:"amount"`
	}
	Charged      struct{}
	ChargeFailed client.ActionFailure
	Expire       struct{}
	Ended        struct {
		Status string `json:"status"`
	}
)

type decision = client.Decision[any]

// emit returns a decision with one event and the actions that follow from it.
func emit(event any, actions ...client.Action) (decision, error) {
	return decision{Events: []any{event}, Actions: actions}, nil
}

// Wallet is the state of a wallet.
type Wallet struct {
	Balance int `json:"balance"`
}

// Wallets keeps each balance at or above zero.
var Wallets = &client.Entity[Wallet, any, any]{
	Kind:     "wallet",
	Strict:   true,
	Sends:    []string{"order"},
	Commands: client.Commands[any]{"Add": Add{}, "Charge": Charge{}},
	Events:   client.Events[any]{"Added": {0: Add{}}},
	Decide: func(w Wallet, command any, _ *client.About) (decision, error) {
		switch c := command.(type) {
		case Add:
			if w.Balance+c.Amount >= 0 {
				return emit(c)
			}
		case Charge:
			if w.Balance >= c.Amount {
				return emit(Add{-c.Amount}, client.Send("order", c.Order, "Charged", Charged{}))
			}
		}
		return decision{}, client.Reject("insufficient_funds", "the balance is %d", w.Balance)
	},
	Fold: func(w Wallet, event any) Wallet { return Wallet{w.Balance + event.(Add).Amount} },

	StateVersion: 1,
}

// Transfer moves money between two wallets atomically.
func Transfer(ctx context.Context, db *client.Client, from, to string, amount int, requestID string) error {
	debit, err1 := Wallets.Command(from, Add{-amount})
	credit, err2 := Wallets.Command(to, Add{amount})
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	_, err := db.Transact(ctx, client.Transaction{ID: requestID, Commands: []client.Command{debit, credit}})
	return err // see client.RejectionOf and client.FailedCommand
}

// TopUp adds money to a wallet. It returns the balance in the view "wallets", once the subscription "statements" has
// delivered the write.
func TopUp(ctx context.Context, db *client.Client, key string, amount int) (*client.QueryResult, error) {
	write, err := Wallets.Send(ctx, db, key, Add{amount}, "")
	if err != nil {
		return nil, err
	}
	if err := db.WaitForWrite(ctx, "statements", write.Position, client.StreamID{Topic: "wallet", Key: key}); err != nil {
		return nil, err
	}
	return db.Query(ctx, client.Query{SQL: "select balance from wallets where key = ?", Params: []any{key}})
}

// Order is the state of the saga.
type Order struct {
	Place
	Status string `json:"status"`
}

// Orders is a saga that charges a wallet, gives up after 15 minutes, and refunds a late charge.
var Orders = &client.Entity[Order, any, any]{
	Kind:     "order",
	Strict:   true,
	Sends:    []string{"wallet", "order"},
	Commands: client.Commands[any]{"Place": Place{}, "Charged": Charged{}, "ChargeFailed": ChargeFailed{}, "Expire": Expire{}},
	Events:   client.Events[any]{"Placed": {0: Place{}}, "Ended": {0: Ended{}}},
	Decide:   decideOrder,
	Fold: func(o Order, event any) Order {
		if placed, ok := event.(Place); ok {
			return Order{placed, "paying"}
		}
		return Order{o.Place, event.(Ended).Status}
	},

	StateVersion: 1,
}

func decideOrder(o Order, command any, about *client.About) (decision, error) {
	switch c := command.(type) {
	case Place:
		if o.Status == "" {
			charge := client.Send("wallet", c.Wallet, "Charge", Charge{about.Key, c.Amount}).OnFailure("ChargeFailed")
			return emit(c, charge, client.Timer("deadline", about.Received.Add(15*time.Minute), "Expire", Expire{}))
		}
	case Charged:
		if o.Status == "paying" {
			return emit(Ended{"paid"}, client.Cancel("deadline"))
		}
		return emit(Ended{"refunded"}, client.Send("wallet", o.Wallet, "Add", Add{o.Amount})) // too late
	case ChargeFailed, Expire:
		if o.Status == "paying" {
			return emit(Ended{"failed"}, client.Cancel("deadline"))
		}
	}
	return decision{}, nil // the command no longer matters
}

// The commands and events of members and addresses. Claim is both, and also the state of an address.
type (
	Claim struct {
		Taken bool `json:"taken"`
	}
	SetEmail struct {
		Old string `json:"old"`
		New string `json:"new"`
	}
	EmailSetV0 struct {
		Address string `json:"address"`
	}
	EmailSet struct {
		Email string `json:"email"`
	}
)

// Member is the state of a member.
type Member struct {
	Email string `json:"email"`
}

// Addresses allows each e-mail address one owner at a time.
var Addresses = &client.Entity[Claim, Claim, any]{
	Kind:     "address",
	Strict:   true,
	Commands: client.Commands[Claim]{"Claim": Claim{}},
	Events:   client.Events[any]{"Claimed": {0: Claim{}}},
	Decide: func(state, c Claim, _ *client.About) (decision, error) {
		if state.Taken && c.Taken {
			return decision{}, client.Reject("taken", "the address belongs to another member")
		}
		return emit(c)
	},
	Fold: func(_ Claim, event any) Claim { return event.(Claim) },

	StateVersion: 1,
}

// Members checks the old address, so that a member cannot release that of another.
var Members = &client.Entity[Member, SetEmail, any]{
	Kind:     "member",
	Strict:   true,
	Commands: client.Commands[SetEmail]{"SetEmail": SetEmail{}},
	Decide: func(m Member, c SetEmail, _ *client.About) (decision, error) {
		if c.Old != m.Email {
			return decision{}, client.Reject("changed", "the member has another address")
		}
		return emit(EmailSet{c.New})
	},
	Events: client.Events[any]{"EmailSet": {0: EmailSetV0{}, 1: EmailSet{}}},
	Fold: func(_ Member, event any) Member {
		if old, ok := event.(EmailSetV0); ok {
			return Member{old.Address}
		}
		return Member{event.(EmailSet).Email}
	},

	StateVersion: 1,
}

// secret is the key of the address hash. An application reads it from its configuration.
var secret = []byte("example")

// addressKey returns the key of an address's entity, which does not reveal the address.
func addressKey(email string) string {
	h := hmac.New(sha256.New, secret)
	h.Write([]byte(strings.ToLower(email)))
	return hex.EncodeToString(h.Sum(nil))
}

// ChangeEmail assigns a member an address that no other member has. Either address may be empty.
func ChangeEmail(ctx context.Context, db *client.Client, member, from, to, requestID string) error {
	set, err1 := Members.Command(member, SetEmail{from, to})
	release, err2 := Addresses.Command(addressKey(from), Claim{Taken: false})
	claim, err3 := Addresses.Command(addressKey(to), Claim{Taken: true})
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	commands := []client.Command{set}
	if from != "" {
		commands = append(commands, release)
	}
	if to != "" {
		commands = append(commands, claim)
	}
	_, err := db.Transact(ctx, client.Transaction{ID: requestID, Commands: commands})
	return err
}

// Forget releases a member's address and erases the member.
func Forget(ctx context.Context, db *client.Client, member string) ([]client.Erasure, error) {
	m, _, err := Members.State(ctx, db, member)
	if err == nil && m.Email != "" {
		err = ChangeEmail(ctx, db, member, m.Email, "", client.NewID())
	}
	if err != nil {
		return nil, err
	}
	return db.Erase(ctx, "member", []string{member}, client.EraseOptions{})
}
