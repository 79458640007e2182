package entitycmd

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// TransactCmd is "gesta transact".
type TransactCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`

	File string `arg:"" name:"file" help:"JSON file with the transaction, or - to read standard input."`
	ID   string `name:"id" placeholder:"ID" help:"Transaction ID, for idempotency: a retry with the same ID is not executed twice (default: the file's id, or a random ID)."`

	Strict bool `name:"strict" help:"Fail instead of letting a build of a handler drop a field of any command's data."`
}

// Help returns the detailed help for gesta transact.
func (TransactCmd) Help() string {
	return `The file has the format of POST /v1/transactions, with up to 32 commands for entities on one shard:

    {"id": "transfer-7", "commands": [
      {"kind": "account", "key": "ann", "command": "Withdraw", "data": {"amount": 20}},
      {"kind": "account", "key": "bob", "command": "Deposit", "data": {"amount": 20}}
    ]}

A command can also have expected_revision, metadata and strict. If a handler rejects a command, nothing is written and the exit code is 7.

Examples:

    gesta transact transfer.json
    gesta transact transfer.json --id transfer-8`
}

// transactionFile is the input of gesta transact.
type transactionFile struct {
	ID       string `json:"id"`
	Commands []struct {
		Kind             string            `json:"kind"`
		Key              string            `json:"key"`
		Command          string            `json:"command"`
		Type             string            `json:"type"`
		ContentType      string            `json:"content_type"`
		Data             json.RawMessage   `json:"data"`
		DataBase64       []byte            `json:"data_base64"`
		ExpectedRevision *uint64           `json:"expected_revision"`
		Metadata         map[string]string `json:"metadata"`
		Strict           bool              `json:"strict"`
	} `json:"commands"`
}

// transactJSON is the JSON output of gesta transact.
type transactJSON struct {
	ID       string       `json:"id"`
	Results  []resultJSON `json:"results"`
	Position string       `json:"position"`
	Repeated bool         `json:"repeated"`
}

// resultJSON is the result of one command in a transactJSON.
type resultJSON struct {
	Kind     string       `json:"kind"`
	Key      string       `json:"key"`
	Command  string       `json:"command"`
	Revision uint64       `json:"revision"`
	Events   int          `json:"events"`
	Reply    *payloadJSON `json:"reply,omitempty"`
}

// Run executes the command.
func (c *TransactCmd) Run(a *command.App) error {
	t, err := c.read(a)
	if err != nil {
		return err
	}
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	var kinds []string
	for _, one := range t.Commands {
		kinds = append(kinds, one.Kind)
	}
	stop := a.ExplainHandlerWait(server, kinds...)
	result, err := server.Transact(a.Ctx, t)
	stop()
	switch client.CodeOf(err) {
	case client.CodeUnknownOutcome:
		return command.WithHint(err, "the transaction may have been executed; it is safe to retry with "+display.FlagWord("--id", t.ID))
	case client.CodeRejected:
		return command.WithHint(err, rejectionHint(client.RejectionOf(err))...)
	}
	if err != nil {
		return err
	}
	if result.Repeated {
		a.Note("duplicate transaction ID: showing the result of the original execution")
	}
	if c.JSON() {
		return a.PrintJSON(transactionAsJSON(t, result))
	}
	return c.print(a, t, result)
}

// read builds the transaction from the file and the flags.
func (c *TransactCmd) read(a *command.App) (t client.Transaction, err error) {
	const hint = "to see the format, run: gesta transact --help"
	data, _, err := a.ReadData("@"+c.File, jsondata.TypeJSON)
	if err != nil {
		return t, command.WithHint(err, hint) // replaces the hint about --content-type
	}
	var file transactionFile
	strict := json.NewDecoder(bytes.NewReader(data))
	strict.DisallowUnknownFields()
	if err := strict.Decode(&file); err != nil {
		if wrong := new(json.UnmarshalTypeError); errors.As(err, &wrong) {
			err = fmt.Errorf("%s must not be a JSON %s (at byte %d)", cmp.Or(wrong.Field, "the document"), wrong.Value, wrong.Offset)
		}
		return t, command.WithHint(errs.New(errs.Invalid, "invalid transaction: %w", err).With("field", "file"), hint)
	}
	t = client.Transaction{ID: cmp.Or(c.ID, file.ID, client.NewID()), AsJSON: true}
	for i, in := range file.Commands {
		one := client.Command{Kind: in.Kind, Key: in.Key, Name: in.Command, Metadata: in.Metadata, Payload: client.Payload{ContentType: in.ContentType, Type: in.Type, Data: in.DataBase64}}
		one.Strict = c.Strict || in.Strict
		if in.Data != nil {
			if in.DataBase64 != nil || in.ContentType != "" && !jsondata.IsType(in.ContentType) {
				return t, errs.New(errs.Invalid, "commands[%d]: use either data, for JSON, or data_base64, for any content type", i).With("field", fmt.Sprintf("commands[%d].data", i))
			}
			one.Payload.Data = in.Data
		}
		if in.ExpectedRevision != nil {
			one.Expect = client.Revision(*in.ExpectedRevision)
		}
		t.Commands = append(t.Commands, one)
	}
	return t, nil
}

func transactionAsJSON(t client.Transaction, result client.TransactionResult) transactJSON {
	out := transactJSON{ID: t.ID, Position: result.Position, Repeated: result.Repeated}
	for i, r := range result.Results {
		one := resultJSON{Kind: t.Commands[i].Kind, Key: t.Commands[i].Key, Command: t.Commands[i].Name, Revision: r.Revision, Events: r.Events}
		if r.Reply.ContentType != "" {
			one.Reply = payloadJSON{Type: r.Reply.Type, ContentType: r.Reply.ContentType}.with(r.Reply.Data)
		}
		out.Results = append(out.Results, one)
	}
	return out
}

func (c *TransactCmd) print(a *command.App, t client.Transaction, result client.TransactionResult) error {
	table := display.NewTable(a.Out, c.Width(a.Env), display.Column{Title: "entity", Min: 10}, display.Column{Title: "command", Min: 10},
		display.Column{Title: "revision", Right: true}, display.Column{Title: "events", Right: true}, display.Column{Title: "reply", Min: 20})
	for i, r := range result.Results {
		sent := &t.Commands[i]
		if err := table.Row(sent.Kind+"/"+sent.Key, sent.Name, display.Number(r.Revision), strconv.Itoa(r.Events), valueText(r.Reply.ContentType, r.Reply.Data)); err != nil {
			return err
		}
	}
	return table.Flush()
}
