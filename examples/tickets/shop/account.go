package shop

import (
	"net/mail"
	"strings"

	"github.com/gesta-db/gesta/client"
)

// maxEmailBytes is the maximum length of an e-mail address (RFC 5321).
const maxEmailBytes = 254

// Account is the state of a customer's account.
type Account struct {
	Email     string `json:"email"`               // an address that the account owns
	Requested string `json:"requested,omitempty"` // an address whose claim is in progress
}

// The commands of an account. Customers send SetEmail, and the others arrive as actions.
type (
	// SetEmail sets or changes the account's address.
	SetEmail struct {
		Email string `json:"email"`
	}
	// ConfirmClaim reports that the account owns the requested address.
	ConfirmClaim struct{}
	// ClaimFailed reports that the requested address rejected Claim.
	ClaimFailed client.ActionFailure
)

// The events of an account.
type (
	EmailRequested SetEmail
	EmailChanged   SetEmail
	EmailRefused   struct {
		Reason string `json:"reason"`
	}
)

// Accounts defines the kind "account".
var Accounts = &client.Entity[Account, any, any]{
	Kind:     "account",
	Sends:    []string{"address"},
	Decide:   Account.decide,
	Fold:     Account.fold,
	Commands: client.Commands[any]{"SetEmail": SetEmail{}, "ConfirmClaim": ConfirmClaim{}, "ClaimFailed": ClaimFailed{}},
	Events: client.Events[any]{
		"EmailRequested": {0: EmailRequested{}}, "EmailChanged": {0: EmailChanged{}}, "EmailRefused": {0: EmailRefused{}},
	},

	StateVersion: 1,
}

// decide claims the new address before it frees the old one, so the account keeps its address if the claim fails.
func (a Account) decide(command any, about *client.About) (Decision, error) {
	switch c := command.(type) {
	case SetEmail:
		email := strings.ToLower(c.Email)
		switch parsed, err := mail.ParseAddress(email); {
		case err != nil || parsed.Address != email || len(email) > maxEmailBytes:
			return reject("invalid_email", "%.80q is not an e-mail address", c.Email)
		case a.Requested != "":
			return reject("change_in_progress", "the change to %s is still in progress", a.Requested)
		case email != a.Email:
			claim := client.Send("address", addressKey(email), "Claim", Claim{Account: about.Key})
			return emit(EmailRequested{Email: email}, claim.OnFailure("ClaimFailed"))
		}
	case ConfirmClaim:
		if a.Requested != "" && a.Email != "" {
			return emit(EmailChanged{Email: a.Requested}, client.Send("address", addressKey(a.Email), "Free", Free{Account: about.Key}))
		}
		if a.Requested != "" {
			return emit(EmailChanged{Email: a.Requested})
		}
	case ClaimFailed:
		if a.Requested != "" {
			return emit(EmailRefused{Reason: c.Code})
		}
	}
	return Decision{}, nil
}

func (a Account) fold(event any) Account {
	switch e := event.(type) {
	case EmailRequested:
		a.Requested = e.Email
	case EmailChanged:
		a = Account{Email: e.Email}
	case EmailRefused:
		a.Requested = ""
	}
	return a
}
