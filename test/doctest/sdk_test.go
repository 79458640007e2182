//go:build unix

package doctest

import (
	"regexp"

	"github.com/gesta-db/gesta/test/testbin"
)

// sdkMark matches the comment with which a page asks for an SDK in its directory.
var sdkMark = regexp.MustCompile(`(?m)^<!-- sdk: (python|typescript) -->$`)

// installSDK stands in for the page's installation commands, which refer to the reader's clone.
func (s *session) installSDK(p page) {
	s.t.Helper()
	if m := sdkMark.FindStringSubmatch(p.text); m != nil {
		testbin.InstallSDK(s.t, m[1], s.dir)
	}
}
