package system

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/system/model"
)

const pastNotCovered = "past_not_covered"

// register registers a customer, as an import if the model has one in this step.
func (s *system) register(person, email string) {
	s.recordImport(false)
	if s.isImportable(person) {
		s.importCustomer(person, email)
	} else {
		s.send(model.Customers, person, "Register", payload{Email: email, Note: s.note()})
	}
	s.recordImport(true)
}

func (s *system) recordImport(finished bool) {
	step := s.model.Step
	if !slices.Contains(s.model.Imports, step) {
		return
	}
	q := &gestav1.RecordImportRequest{Topics: []string{model.Customers}, Id: fmt.Sprint(step), Finished: finished}
	if step > 1 {
		q.Since = timestamppb.New(s.times[step-1])
	}
	_, err := s.admin.RecordImport(s.t.Context(), q)
	s.must(err)
}

// recordTime records the time after the current step, and separates it from the next step's.
func (s *system) recordTime() {
	s.times[s.model.Step] = time.Now()
	advanceTime(time.Microsecond)
}

// checkHistory queries a recent and an older moment.
func (s *system) checkHistory() (err error) {
	past := s.model.Past
	for _, step := range []int{past[max(len(past)-2, 0)], past[len(past)/2]} {
		rowsErr := s.checkQuery(s.buildOfStep(step).readers, s.pastQuery(step), s.customerRows(step))
		err = errors.Join(err, rowsErr, s.checkCoverage(step))
	}
	return err
}

// checkDiscardedHistory checks the last moment that a restore has discarded.
func (s *system) checkDiscardedHistory() error {
	for step := s.model.Step; step > 0; step-- {
		if !slices.Contains(s.model.Past, step) {
			return s.checkCoverage(step)
		}
	}
	return nil
}

// checkCoverage checks whether the view and the states of the customers warn about the time after a step.
func (s *system) checkCoverage(step int) error {
	coverage := s.model.CoverageAt(step)
	if coverage == model.MaybeCovered {
		return nil
	}
	mustWarn := coverage == model.Uncovered
	q := s.pastQuery(step)
	readers := s.buildOfStep(step).readers
	result, err := readers[s.model.Step%len(readers)].Query(s.t.Context(), q)
	s.must(err)
	if slices.Contains(result.WarningCodes, pastNotCovered) != mustWarn {
		return fmt.Errorf("a query at %s has the warnings %q; it must warn: %v", q.At, result.Warnings, mustWarn)
	}
	_, err = s.shop.State(s.t.Context(), model.Customers, "nobody", client.AtPoint(q.At))
	if client.CodeOf(err) != client.CodeNotFound || strings.Contains(err.Error(), "does not cover") != mustWarn {
		return fmt.Errorf("a state at %s has the error %v; it must warn: %v", q.At, err, mustWarn)
	}
	return nil
}
