package resourcecmd

import (
	"bufio"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/resource"
)

// confirmFlag is the flag of the commands that can make entities expire.
type confirmFlag struct {
	Yes bool `name:"yes" help:"Do not ask for confirmation if a retention policy would delete the state of entities. The command asks only if its input and output are a terminal."`
}

// mayAsk reports whether the command may ask for confirmation. A redirected stream or JSON output indicates a script.
func (f confirmFlag) mayAsk(a *command.App, o command.OutputFlag) bool {
	return !f.Yes && !o.JSON() && a.InTerminal && a.OutTerminal && a.ErrTerminal
}

// mayExpireEntities reports whether applying files may need confirmation. It spares other applies the dry run.
func mayExpireEntities(texts []client.Declarations) bool {
	var files []resource.File
	for _, t := range texts {
		files = append(files, resource.File{Name: t.Name, Text: t.Text})
	}
	all, err := resource.Read(files...)
	if err != nil {
		return true // a newer server may accept them
	}
	return slices.ContainsFunc(all, func(d *resource.Declaration) bool {
		t, is := d.Body.(*resource.Topic)
		return is && t.Keep.EndangersEntities()
	})
}

// confirmEntityExpiry asks for confirmation if the effects of a dry run make entities expire. It returns an error unless
// the change may proceed.
func confirmEntityExpiry(a *command.App, effects ...client.ResourceEffect) error {
	isWarning := func(note string) bool { return strings.HasPrefix(note, resource.EntityExpiryWarning) }
	var topics []string
	for _, e := range effects {
		if e.Action != resource.Unchanged && slices.ContainsFunc(e.Notes, isWarning) {
			printNotes(a, e.Kind, e.Name, e.Notes)
			topics = append(topics, e.Name)
		}
	}
	if len(topics) == 0 {
		return nil
	}
	fmt.Fprintf(a.Err, "Let the entities of %s lose their state? [y/N] ", strings.Join(topics, ", "))
	answers := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(a.In).ReadString('\n') // without an answer, the change is declined
		answers <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case <-a.Ctx.Done():
		fmt.Fprintln(a.Err)
	case answer := <-answers:
		if answer == "y" || answer == "yes" {
			return nil
		}
	}
	return errs.New(errs.Invalid, "nothing was applied; use keep.state instead of the limits, "+
		"or accept the loss with keep.expire_entities: true")
}
