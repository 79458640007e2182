package postgres

import (
	"fmt"
	"testing"
)

// A proxy refuses the startup parameters that its configuration does not list.
func TestLaterSettingsAreNotStartupParameters(t *testing.T) {
	_, sql := database(t)
	got := fmt.Sprint(run(t, sql, `select setting, source from pg_settings
		where name in ('array_nulls', 'plan_cache_mode') order by name`))
	if want := "[[on session] [force_custom_plan session]]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
