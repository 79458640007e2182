package cli

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/gesta-db/gesta/internal/resource"
)

// durations makes every flag and argument of type time.Duration accept the durations of resources, which include days.
// It also accepts a sign, which each command validates.
var durations = kong.TypeMapper(reflect.TypeFor[time.Duration](), kong.MapperFunc(func(c *kong.DecodeContext, target reflect.Value) error {
	var text string
	if err := c.Scan.PopValueInto("duration", &text); err != nil {
		return err
	}
	magnitude, negative := strings.CutPrefix(text, "-")
	d, err := resource.ParseDuration(magnitude)
	if err != nil {
		return fmt.Errorf("the value %w", err)
	}
	if negative {
		d = -d
	}
	target.SetInt(int64(d))
	return nil
}))
