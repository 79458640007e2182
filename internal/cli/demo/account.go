package demo

import "github.com/gesta-db/gesta/client"

// Account is the state of a demo account entity.
type Account struct {
	Owner       string `json:"owner,omitempty"`
	Balance     int64  `json:"balance"`
	Deposits    int    `json:"deposits"`
	Withdrawals int    `json:"withdrawals"`
	LastMemo    string `json:"last_memo,omitempty"`
}

// The commands of an account.
type (
	// Open sets the account's owner.
	Open struct {
		Owner string `json:"owner"`
	}
	// Deposit adds a positive amount to the balance.
	Deposit struct {
		Amount int64  `json:"amount"`
		Memo   string `json:"memo,omitempty"`
	}
	// Withdraw subtracts a positive amount from the balance, unless that would overdraw the account.
	Withdraw Deposit
)

// The events of an account. Each records the command of the corresponding name.
type (
	Opened    Open
	Deposited Deposit
	Withdrawn Withdraw
)

// maxAmount limits a deposit or withdrawal, so that a balance cannot overflow in practice.
const maxAmount = 1_000_000_000

// Accounts defines the account entity kind, with its decide and fold functions.
var Accounts = &client.Entity[Account, any, any]{
	Kind: "account", Decide: decideAccount, Fold: foldAccount,
	Commands: client.Commands[any]{"Open": Open{}, "Deposit": Deposit{}, "Withdraw": Withdraw{}},
	Events:   client.Events[any]{"Opened": {0: Opened{}}, "Deposited": {0: Deposited{}}, "Withdrawn": {0: Withdrawn{}}},
}

// decideAccount returns the event for a command, with the new balance as the reply, or rejects the command.
func decideAccount(a Account, command any, _ *client.About) (d client.Decision[any], err error) {
	var event any
	switch c := command.(type) {
	case Open:
		if event = Opened(c); a.Owner != "" {
			err = client.Reject("already_open", "the account belongs to %s", a.Owner)
		}
	case Deposit:
		event, err = Deposited(c), checkAmount(c.Amount)
	case Withdraw:
		if event, err = Withdrawn(c), checkAmount(c.Amount); err == nil && c.Amount > a.Balance {
			err = client.Reject("insufficient_funds", "the balance is %d", a.Balance)
		}
	}
	if err != nil {
		return d, err
	}
	return client.Decision[any]{Events: []any{event}, Reply: foldAccount(a, event).Balance}, nil
}

// checkAmount rejects an amount that is out of range.
func checkAmount(amount int64) error {
	if amount < 1 || amount > maxAmount {
		return client.Reject("invalid_amount", "amount must be between 1 and %d", maxAmount)
	}
	return nil
}

// foldAccount returns the state after an event.
func foldAccount(a Account, event any) Account {
	switch e := event.(type) {
	case Opened:
		a.Owner = e.Owner
	case Deposited:
		a.Balance, a.Deposits, a.LastMemo = a.Balance+e.Amount, a.Deposits+1, e.Memo
	case Withdrawn:
		a.Balance, a.Withdrawals, a.LastMemo = a.Balance-e.Amount, a.Withdrawals+1, e.Memo
	}
	return a
}
