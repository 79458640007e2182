package node

import (
	"os"
	"regexp"
	"strconv"
	"testing"

	"github.com/gesta-db/gesta/internal/base/limits"
)

func TestDeploymentsReserveTheAdvisedMemory(t *testing.T) {
	c := DefaultConfig()
	advised := c.memoryLimit()*5/4 + 448*limits.MiB
	for file, pattern := range map[string]string{
		"helm/gesta/values.yaml": `memory: (\d+)Gi`,
		"compose/compose.yaml":   `mem_reservation: (\d+)g`,
		"systemd/gesta.service":  `MemoryLow=(\d+)G`,
	} {
		text, err := os.ReadFile("../../deploy/" + file)
		match := regexp.MustCompile(pattern).FindSubmatch(text)
		if match == nil {
			t.Fatalf("%s: got no match for %s (%v)", file, pattern, err)
		}
		if gib, _ := strconv.ParseInt(string(match[1]), 10, 64); gib*limits.GiB < advised {
			t.Errorf("%s reserves %d GiB, want at least %s", file, gib, sizeText(advised))
		}
	}
}
