package demo

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
)

//go:embed bank.yaml
var bankResources string

// Bank is a small application that gives the web console something to show. Payments arrive in a topic with a schema.
// Subscriptions credit them to accounts, keep the balances in a SQL table, and send receipts to a mail service, which
// rejects one of them.
type Bank struct {
	server   *client.Client
	mail     *http.Server
	payments int // number of payments appended
}

// payment is the data of a PaymentReceived event.
type payment struct {
	Account string `json:"account"`
	Amount  int64  `json:"amount"`
	Payer   string `json:"payer"`
	Email   string `json:"email"`
}

// unknownMailbox is the address that the mail service rejects.
const unknownMailbox = "billing@initech.invalid"

// The accounts and payers of the live traffic. It never changes the account alice, whose history stays short.
var (
	customers = []string{"Bob", "Carol", "Dave", "Erin"}
	payers    = []string{"Acme", "Globex", "Hooli", "Umbrella"}
	purchases = []string{"groceries", "books", "train ticket", "dinner", "electricity"}
)

// StartBank applies the bank's resources and writes its first events. It returns once the rejected receipt is parked.
// The handler for Accounts must be attached, and backupDir must be an empty directory. The caller must close the bank.
func StartBank(ctx context.Context, server *client.Client, backupDir string) (*Bank, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("start the demo's mail service: %w", err)
	}
	b := &Bank{server: server, mail: &http.Server{Handler: http.HandlerFunc(sendReceipt), ReadHeaderTimeout: time.Minute}}
	go func() { _ = b.mail.Serve(l) }() // returns when the bank is closed
	text := strings.NewReplacer("MAIL_URL", "http://"+l.Addr().String()+"/receipts", "BACKUP_DIR", strconv.Quote(backupDir)).Replace(bankResources)
	if _, _, err = server.Apply(ctx, []client.Declarations{{Text: []byte(text)}}); err == nil {
		err = b.seed(ctx)
	}
	if err == nil {
		err = b.awaitParked(ctx)
	}
	if err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

// Close stops the mail service.
func (b *Bank) Close() { _ = b.mail.Close() }

// sendReceipt is the mail service. It accepts every receipt except those for unknownMailbox.
func sendReceipt(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // a failed read ends the request anyway
	if bytes.Contains(body, []byte(unknownMailbox)) {
		http.Error(w, "cannot send the receipt: mailbox "+unknownMailbox+" does not exist", http.StatusUnprocessableEntity)
	}
}

// seed opens the accounts, writes the history of alice, and appends the payment whose receipt is rejected.
func (b *Bank) seed(ctx context.Context) error {
	for _, name := range customers {
		if err := b.send(ctx, strings.ToLower(name), Open{Owner: name}, Deposit{Amount: 500, Memo: "opening deposit"}); err != nil {
			return err
		}
	}
	err := b.send(ctx, "alice", Open{Owner: "Alice"}, Deposit{Amount: 2400, Memo: "salary"}, Withdraw{Amount: 950, Memo: "rent"},
		Withdraw{Amount: 62, Memo: "groceries"})
	if err != nil {
		return err
	}
	for _, p := range []payment{{"alice", 120, "Acme", "billing@acme.example"}, {"bob", 480, "Initech", unknownMailbox}} {
		if err := b.pay(ctx, p); err != nil {
			return err
		}
	}
	if err := b.server.WaitForSubscription(ctx, "credit-accounts", ""); err != nil {
		return err
	}
	return b.send(ctx, "alice", Withdraw{Amount: 300, Memo: "flight"})
}

// send sends commands to an account, in order.
func (b *Bank) send(ctx context.Context, key string, commands ...any) error {
	for _, c := range commands {
		if _, err := Accounts.Send(ctx, b.server, key, c, ""); err != nil {
			return err
		}
	}
	return nil
}

// pay appends a payment to a new stream.
func (b *Bank) pay(ctx context.Context, p payment) error {
	data, err := json.Marshal(p)
	if err != nil {
		return err
	}
	b.payments++
	n := strconv.Itoa(b.payments)
	_, err = b.server.Append(ctx, client.Append{Topic: "payments", Key: "p-" + n, Events: []client.Event{{
		Type: "PaymentReceived", Data: data, Tags: []string{"payer:" + strings.ToLower(p.Payer)},
		Metadata: map[string]string{"correlation_id": "invoice-" + n, "actor": "payment-gateway"},
	}}})
	return err
}

// awaitParked appends payments until the subscription for receipts has parked an event. A subscription counts a failure
// against an event only if other deliveries succeed at about the same time.
func (b *Bank) awaitParked(ctx context.Context) error {
	tick := time.NewTicker(paymentInterval)
	defer tick.Stop()
	for {
		lanes, err := b.server.SubscriptionLanes(ctx, "receipts")
		if err != nil {
			return err
		}
		for _, lane := range lanes {
			if len(lane.Held) > 0 && lane.Held[0].Parked {
				return nil
			}
		}
		if err := b.pay(ctx, payment{"carol", 25, "Acme", "billing@acme.example"}); err != nil {
			return err
		}
		<-tick.C // the next call fails if ctx is done
	}
}

// paymentInterval is the time between two payments of the live traffic.
const paymentInterval = 250 * time.Millisecond

// RunTraffic appends payments and sends withdrawals until ctx is done. It ignores errors, because the user may change
// the server in any way, and an account may lack funds.
func (b *Bank) RunTraffic(ctx context.Context) {
	pick := func(from []string) string { return from[rand.N(len(from))] }
	tick := time.NewTicker(paymentInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		account, payer := strings.ToLower(pick(customers)), pick(payers)
		_ = b.pay(ctx, payment{account, 5 + rand.Int64N(495), payer, "billing@" + strings.ToLower(payer) + ".example"})
		if rand.N(2) == 0 {
			_ = b.send(ctx, account, Withdraw{Amount: 5 + rand.Int64N(995), Memo: pick(purchases)})
		}
	}
}
