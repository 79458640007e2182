package system

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/importcmd"
	"github.com/gesta-db/gesta/test/system/model"
)

// isImportable reports whether a registration comes from a file. That is true for Bob's, if it creates his entity.
func (s *system) isImportable(person string) bool {
	head, err := s.admin.Head(s.t.Context(), model.Customers, person)
	s.must(err)
	return person == "bob" && head.Revision == 0
}

// importCustomer registers a customer with gesta import --command, and then repeats the import.
func (s *system) importCustomer(person, email string) {
	options := s.clientOptions(s.shopToken, s.cluster.Running())
	for _, want := range []importcmd.Totals{{New: 1}, {Known: 1}} {
		var output bytes.Buffer
		app := &command.App{Ctx: s.t.Context(), Env: command.Env{
			In:  strings.NewReader(fmt.Sprintf("id,email,note\n%s,%s,%q\n", person, email, s.note())),
			Out: &output, Err: io.Discard, Dial: options.Dial, Environ: []string{"GESTA_TOKEN=" + options.Token},
		}}
		err := (&importcmd.ImportCmd{
			Remote:     command.Remote{Addr: options.Addrs, Timeout: options.Timeout},
			OutputFlag: command.OutputFlag{Output: "json"},
			File:       "-", Format: "csv", OnDuplicate: "stop",
			Topic: model.Customers, Command: "Register", KeyFrom: "data.id", Yes: true,
		}).Run(app)
		s.checkOutcome(err)
		if err != nil {
			return
		}
		var got importcmd.Totals
		s.must(json.Unmarshal(output.Bytes(), &got))
		if got.New != want.New || got.Known != want.Known {
			s.fail("outcome", fmt.Errorf("the import reports %+v, want %+v", got, want))
		}
	}
}
