package coverage

import (
	"regexp"
	"strings"
)

// utcName matches the names that PostgreSQL and MySQL have for UTC.
var utcName = regexp.MustCompile(`^((etc/)?(utc|uct|gmt|universal|zulu|greenwich)|<[-+0:]+>)?[-+0:]*$`)

// TimeZoneOf returns the value of Record.TimeZone for a database's name of its time zone.
func TimeZoneOf(name string) string {
	if utcName.MatchString(strings.ToLower(name)) {
		return ""
	}
	return name
}
