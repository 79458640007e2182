package cdcoracle

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// A summary counts the results of one engine's seeds.
type summary struct {
	seeds, statements, rejected, values, ledgerReads int
	// mirrors counts the mirrors of the scripts that ended equal, and excused those that waited at an unstorable value.
	mirrors, blockedMirrors int
	verdicts                map[verdict]int
	// reasons maps each reason for a script or a mirror not to end equal to the seeds that had it.
	reasons map[string][]uint64
}

func newSummary() *summary {
	return &summary{verdicts: map[verdict]int{}, reasons: map[string][]uint64{}}
}

// variablePart matches the names and numbers in a reason.
var variablePart = regexp.MustCompile("\"[^\"]*\"|`[^`]*`|\\S*\\d\\S*")

func (s *summary) add(seed uint64, r *run) {
	note := func(prefix, reason string) {
		reason, _, _ = strings.Cut(reason, "\n")
		reason = fmt.Sprintf("%s: %.160s", prefix, variablePart.ReplaceAllString(reason, "_"))
		s.reasons[reason] = append(s.reasons[reason], seed)
	}
	s.seeds++
	s.verdicts[r.outcome.verdict]++
	s.statements += len(r.script.without(func(s step) bool { return s.action != "" }))
	s.rejected += len(r.script.without(func(s step) bool { return !s.rejected }))
	s.values += r.values
	s.ledgerReads += int(r.ledger.reads.Load())
	if r.ended() {
		note(string(r.outcome.verdict), r.outcome.detail)
		return
	}
	for _, m := range r.mirrors {
		if s.mirrors++; m.blockedReason != "" {
			s.blockedMirrors++
			note(m.String()+" waits", m.blockedReason)
		}
	}
}

// sufficient reports whether enough was compared. A single seed may end in a legitimate stop, but a run that compares
// little proves nothing.
func (s *summary) sufficient() bool {
	return s.seeds <= 1 || 2*(s.verdicts[stopped]+s.verdicts[refused]) <= s.seeds && 2*s.blockedMirrors <= s.mirrors && 3*s.rejected <= s.statements && s.values > 0
}

func (s *summary) String() string {
	var counts []string
	for _, v := range slices.Sorted(maps.Keys(s.verdicts)) {
		counts = append(counts, fmt.Sprint(s.verdicts[v], " ", v))
	}
	text := fmt.Sprintf("%d seeds: %s\n%d of %d mirrors of the equal scripts were compared to the end and verified\n"+
		"%d of %d statements rejected; %d values compared; %d reads of the ledger",
		s.seeds, strings.Join(counts, ", "), s.mirrors-s.blockedMirrors, s.mirrors, s.rejected, s.statements, s.values, s.ledgerReads)
	for _, reason := range slices.Sorted(maps.Keys(s.reasons)) {
		seeds := slices.Sorted(slices.Values(s.reasons[reason]))
		text += fmt.Sprintf("\n%4d × %s %v", len(seeds), reason, seeds[:min(len(seeds), 10)])
	}
	return text
}
