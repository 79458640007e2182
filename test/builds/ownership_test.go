package builds

import (
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestMisspelledTopicOfAnOwnership(t *testing.T) {
	owning := func(topic string) build {
		return first("{kind: ownership, name: person, topics: [{topic: " + topic + ", owners: [key]}]}")
	}
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		expectRefusal(t, n, owning("users"), errs.Invalid, "did you mean user")
		owning("invoice").start(t, n)
	})
}
