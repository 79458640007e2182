package system

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/test/system/model"
)

// shapes lists the clusters of random scenarios. The cheaper ones occur more often.
var shapes = []shape{{1, 1}, {1, 1}, {1, 1}, {1, 1}, {1, 2}, {1, 2}, {3, 1}, {3, 2}}

// A random scenario starts with application calls and a restore point, so that the other steps have data to work on.
const (
	initialCalls = 8
	randomSteps  = 30
)

// randomScenario returns the scenario of a seed.
func randomScenario(seed uint64) scenario {
	random := rand.New(rand.NewPCG(seed, 0))
	sc := scenario{shape: shapes[seed%uint64(len(shapes))]}
	m := model.New()
	add := func(st step) {
		taken := st.advance(m, sc.shape)
		if taken {
			sc.steps = append(sc.steps, st)
		}
	}
	for len(sc.steps) < initialCalls {
		add(randomStep(random, applicationCalls))
	}
	add(step{"point"})
	// Each seed omits a third of the operations, so that the others interact more often.
	enabled := slices.DeleteFunc(slices.Clone(operations), func(op operation) bool {
		return op.name != "post" && op.weight > 0 && random.IntN(3) == 0
	})
	for len(sc.steps) < randomSteps {
		add(randomStep(random, enabled))
	}
	add(step{"pass-deadlines"})
	if seed%3 != 0 { // before or after the first restore point
		sc.steps = slices.Insert(sc.steps, random.IntN(initialCalls+3), step{"adopt-start"})
	}
	return sc
}

func randomStep(random *rand.Rand, from []operation) step {
	var weighted []*operation
	for i := range from {
		weighted = append(weighted, slices.Repeat([]*operation{&from[i]}, from[i].weight)...)
	}
	op := weighted[random.IntN(len(weighted))]
	st := step{op.name}
	for _, values := range op.params {
		st = append(st, values[random.IntN(len(values))])
	}
	return st
}

// lifeCycleSetup writes an order and a review for Ann and for Bob. The newest events of hers do not name her.
const lifeCycleSetup = `register ann a@example.com; place ann o-1; remind o-1; post ann r-1; edit r-1;
	register bob b@example.com; place bob o-2; post bob r-2`

// lifeCycleOperations lists deletion, expiry, compaction, migration, key reuse, topic deletion and restore.
var lifeCycleOperations = []string{
	"delete review/r-1; delete review/r-2; delete order/o-2",
	"expire",
	"compact",
	"migrate; post ann r-3",
	"post ann r-2; post bob r-1; place ann o-2; place bob o-1",
	"delete-topic review; delete-topic order",
	restoreFirstPoint,
}

// restoreFirstPoint has a placeholder for the age of the first point.
const restoreFirstPoint = "restore %d name"

// lifeCycleScenarios returns every sequence of three life-cycle operations, without Ann's erasure and with it at each
// position.
func lifeCycleScenarios() (all []scenario) {
	for _, first := range lifeCycleOperations {
		for _, second := range lifeCycleOperations {
			for _, third := range lifeCycleOperations {
				sequence := []string{first, second, third}
				all = append(all, lifeCycleScenario(sequence))
				for position := range len(sequence) + 1 {
					withErasure := slices.Insert(slices.Clone(sequence), position, "erase-owner ann now")
					all = append(all, lifeCycleScenario(withErasure))
				}
			}
		}
	}
	return all
}

// lifeCycleScenario puts a restore point before and after each operation.
func lifeCycleScenario(sequence []string) scenario {
	parts := []string{lifeCycleSetup, "point"}
	for i, steps := range sequence {
		if steps == restoreFirstPoint {
			steps = fmt.Sprintf(restoreFirstPoint, i)
		}
		parts = append(parts, steps, "point")
	}
	return scenario{shape: shape{nodes: 1, shards: 1}, steps: splitSteps(strings.Join(parts, ";"))}
}
