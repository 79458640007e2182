package recipes

import (
	"errors"
	"strconv"
	"testing"

	"github.com/gesta-db/gesta/gestatest"
)

func TestEnroll(t *testing.T) {
	db := gestatest.Open(t).Client()
	enroll := func(course, student string, want error) {
		t.Helper()
		if err := Enroll(t.Context(), db, course, student); !errors.Is(err, want) {
			t.Fatalf("%s in %s: got %v, want %v", student, course, err, want)
		}
	}
	for i := range Seats {
		enroll("go", strconv.Itoa(i), nil)
	}
	enroll("go", "0", nil)
	enroll("go", "ann", ErrCourseFull)
	for i := range MaxCourses {
		enroll(strconv.Itoa(i), "ann", nil)
	}
	enroll("sql", "ann", ErrTooManyCourses)
}
