package shop

import "github.com/gesta-db/gesta/client"

// maxTopUp limits the amount of a TopUp.
const maxTopUp = 100_000_000

// Wallet is the state of a wallet. Its key is that of its account.
type Wallet struct {
	Balance int64 `json:"balance"`
}

// The commands of a wallet.
type (
	// TopUp adds money.
	TopUp struct {
		Amount int64 `json:"amount"`
	}
	// Charge pays for an order.
	Charge struct {
		Order  string `json:"order"`
		Amount int64  `json:"amount"`
	}
	// Refund reverses a charge.
	Refund Charge
)

// The events of a wallet.
type (
	WalletToppedUp TopUp
	WalletCharged  Charge
	WalletRefunded Refund
)

// Wallets defines the kind "wallet".
var Wallets = &client.Entity[Wallet, any, any]{
	Kind:     "wallet",
	Sends:    []string{"order"},
	Decide:   Wallet.decide,
	Fold:     Wallet.fold,
	Commands: client.Commands[any]{"TopUp": TopUp{}, "Charge": Charge{}, "Refund": Refund{}},
	Events: client.Events[any]{
		"WalletToppedUp": {0: WalletToppedUp{}}, "WalletCharged": {0: WalletCharged{}}, "WalletRefunded": {0: WalletRefunded{}},
	},

	StateVersion: 1,
}

// decide does not check for duplicates of Charge and Refund, because each action takes effect exactly once.
func (w Wallet) decide(command any, _ *client.About) (Decision, error) {
	switch c := command.(type) {
	case TopUp:
		if c.Amount < 1 || c.Amount > maxTopUp {
			return reject("invalid_amount", "amount must be from 1 to %d, got %d", maxTopUp, c.Amount)
		}
		return emit(WalletToppedUp(c))
	case Charge:
		if c.Amount > w.Balance {
			return reject("insufficient_funds", "requested %d, but the balance is %d", c.Amount, w.Balance)
		}
		return emit(WalletCharged(c), client.Send("order", c.Order, "ConfirmCharge", ConfirmCharge{}))
	case Refund:
		return emit(WalletRefunded(c))
	}
	return Decision{}, nil
}

func (w Wallet) fold(event any) Wallet {
	switch e := event.(type) {
	case WalletToppedUp:
		w.Balance += e.Amount
	case WalletCharged:
		w.Balance -= e.Amount
	case WalletRefunded:
		w.Balance += e.Amount
	}
	return w
}
