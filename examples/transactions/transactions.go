// Package transactions has the Go recipes of docs/guides/transactions.md: a lending library whose rules span several
// entities.
package transactions

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strings"

	"github.com/gesta-db/gesta/client"
)

// MaxLoans is the number of books that a member may have at a time.
const MaxLoans = 5

// The commands. Each one that changes its entity is also its event.
type (
	TakeSlot      struct{ Loan string }
	SetEmail      struct{ Old, New string }
	Suspend       struct{}
	RequireActive struct{}
	Lend          struct{ Loan string }
	Reserve       struct{ Member string }
	Claim         struct{ Member string }
	Release       struct{ Member string }
)

// Member is the state of a member.
type Member struct {
	Email     string
	Loans     int
	Suspended bool
}

type decision = client.Decision[any]

// Members limits each member's loans. The reply to TakeSlot is the number of slots that are left.
var Members = &client.Entity[Member, any, any]{
	Kind:     "member",
	Commands: client.Commands[any]{"TakeSlot": TakeSlot{}, "SetEmail": SetEmail{}, "Suspend": Suspend{}, "RequireActive": RequireActive{}},
	Events:   client.Events[any]{"SlotTaken": {0: TakeSlot{}}, "EmailSet": {0: SetEmail{}}, "Suspended": {0: Suspend{}}},
	Decide: func(m Member, command any, _ *client.About) (decision, error) {
		switch c := command.(type) {
		case RequireActive:
			if m.Suspended {
				return decision{}, client.Reject("suspended", "the member is suspended")
			}
			return decision{}, nil
		case TakeSlot:
			if m.Loans == MaxLoans {
				return decision{}, client.Reject("limit", "the member already has %d books", m.Loans)
			}
			return decision{Events: []any{c}, Reply: MaxLoans - m.Loans - 1}, nil
		case SetEmail:
			if c.Old != m.Email {
				return decision{}, client.Reject("changed", "the member has another address")
			}
		}
		return decision{Events: []any{command}}, nil
	},
	Fold: func(m Member, event any) Member {
		switch e := event.(type) {
		case TakeSlot:
			m.Loans++
		case SetEmail:
			m.Email = e.New
		case Suspend:
			m.Suspended = true
		}
		return m
	},
}

// Books lends each book once. The state is its loan.
var Books = &client.Entity[string, any, any]{
	Kind:     "book",
	Commands: client.Commands[any]{"Lend": Lend{}, "Reserve": Reserve{}},
	Events:   client.Events[any]{"Lent": {0: Lend{}}, "Reserved": {0: Reserve{}}},
	Decide: func(loan string, command any, _ *client.About) (decision, error) {
		if _, lends := command.(Lend); lends && loan != "" {
			return decision{}, client.Reject("on_loan", "the book is on loan")
		}
		return decision{Events: []any{command}}, nil
	},
	Fold: func(loan string, event any) string {
		if e, lent := event.(Lend); lent {
			return e.Loan
		}
		return loan
	},
}

// Addresses allows each e-mail address at most one owner, who is its state.
var Addresses = &client.Entity[string, any, any]{
	Kind:     "address",
	Commands: client.Commands[any]{"Claim": Claim{}, "Release": Release{}},
	Events:   client.Events[any]{"Claimed": {0: Claim{}}, "Released": {0: Release{}}},
	Decide: func(owner string, command any, _ *client.About) (decision, error) {
		if _, claims := command.(Claim); claims && owner != "" {
			return decision{}, client.Reject("taken", "the address belongs to another member")
		}
		return decision{Events: []any{command}}, nil
	},
	Fold: func(_ string, event any) string {
		claim, _ := event.(Claim)
		return claim.Member
	},
}

// LendBook takes one of a member's slots and lends a book. It returns the number of slots that are left.
func LendBook(ctx context.Context, db *client.Client, member, book, loan string) (left int, err error) {
	slot, err1 := Members.Command(member, TakeSlot{Loan: loan})
	lend, err2 := Books.Command(book, Lend{Loan: loan})
	if err := errors.Join(err1, err2); err != nil {
		return 0, err
	}
	result, err := db.Transact(ctx, client.Transaction{ID: loan, Commands: []client.Command{slot, lend}})
	if err != nil {
		return 0, err // see client.RejectionOf and client.FailedCommand
	}
	err = result.Results[0].Reply.Into(&left)
	return left, err
}

// ReserveBook reserves a book for a member who is not suspended.
func ReserveBook(ctx context.Context, db *client.Client, member, book, id string) error {
	guard, err1 := Members.Command(member, RequireActive{})
	reserve, err2 := Books.Command(book, Reserve{Member: member})
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	_, err := db.Transact(ctx, client.Transaction{ID: id, Commands: []client.Command{guard, reserve}})
	return err
}

// addressKey returns the key of an address's entity, which does not reveal the address.
func addressKey(secret []byte, email string) string {
	h := hmac.New(sha256.New, secret)
	h.Write([]byte(strings.ToLower(email)))
	return hex.EncodeToString(h.Sum(nil))
}

// ChangeEmail assigns a member an address that no other member has. from is the current address, or empty.
func ChangeEmail(ctx context.Context, db *client.Client, secret []byte, member, from, to, id string) error {
	release, err1 := Addresses.Command(addressKey(secret, from), Release{Member: member})
	claim, err2 := Addresses.Command(addressKey(secret, to), Claim{Member: member})
	set, err3 := Members.Command(member, SetEmail{Old: from, New: to})
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	commands := []client.Command{release, claim, set}
	if from == "" {
		commands = commands[1:]
	}
	_, err := db.Transact(ctx, client.Transaction{ID: id, Commands: commands})
	return err
}
