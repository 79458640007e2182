package recipes

import (
	"context"
	"errors"
	"slices"

	"github.com/gesta-db/gesta/client"
)

// The limits of a course and of a student.
const (
	Seats      = 30
	MaxCourses = 5
)

// The reasons for refusing an enrollment.
var (
	ErrCourseFull     = errors.New("the course is full")
	ErrTooManyCourses = errors.New("the student takes too many courses")
)

// Enroll adds a student to a course. It does nothing if the student is already enrolled.
func Enroll(ctx context.Context, db *client.Client, courseID, studentID string) error {
	course, student := "course:"+courseID, "student:"+studentID
	query := client.EventQuery{Items: []client.QueryItem{
		{Types: []string{"Enrolled"}, Tags: []string{course}},
		{Types: []string{"Enrolled"}, Tags: []string{student}},
	}}
	_, err := db.Decide(ctx, "school", query, func(past []client.Recorded) ([]client.Append, error) {
		switch {
		case count(past, course, student) > 0:
			return nil, nil // already enrolled
		case count(past, course) >= Seats:
			return nil, ErrCourseFull
		case count(past, student) >= MaxCourses:
			return nil, ErrTooManyCourses
		}
		enrolled := client.Event{Type: "Enrolled", Tags: []string{course, student}}
		return []client.Append{{Topic: "school", Events: []client.Event{enrolled}}}, nil
	})
	return err
}

// count returns the number of events that have all of the tags.
func count(events []client.Recorded, tags ...string) (n int) {
	for _, e := range events {
		if !slices.ContainsFunc(tags, func(tag string) bool { return !slices.Contains(e.Tags, tag) }) {
			n++
		}
	}
	return n
}
