package mysql

import (
	"fmt"
	"strings"
	"testing"
)

func TestUnreadableChangesHaveAPossibleRemedy(t *testing.T) {
	forEachMode(t, []string{kindMariaDB}, func(t *testing.T, d *database, r *replica) {
		r.close()
		d.script("alter table items add s text compressed; insert into items values (1, 'a'); alter table items drop s")
		remedy := "resync the source"
		if r.connector.outbox {
			remedy = "delete the source"
		}
		for _, err := range []error{r.tryDrain(), r.connector.classify(errMalformed(errTruncated))} {
			if !strings.Contains(fmt.Sprint(err), remedy) {
				t.Errorf("got %v, want the remedy %q", err, remedy)
			}
		}
	})
}
