package ownership

import (
	"context"

	"github.com/gesta-db/gesta/internal/retention"
)

// surveyOnce finds the deletions and copies of each topic once for all the requests that a restore repeats. Nothing may
// be erased after the first call.
type surveyOnce struct {
	Eraser
	deletions map[string]retention.Deletions
	copies    map[copiesQuery]retention.Copies
}

type copiesQuery struct {
	topic  string
	erased bool
}

func newSurveyOnce(e Eraser) *surveyOnce {
	return &surveyOnce{Eraser: e, deletions: map[string]retention.Deletions{}, copies: map[copiesQuery]retention.Copies{}}
}

// ExpediteTopic implements Eraser.
func (e *surveyOnce) ExpediteTopic(ctx context.Context, topic string, now bool) (retention.Deletions, error) {
	if d, known := e.deletions[topic]; known {
		return d, nil
	}
	d, err := e.Eraser.ExpediteTopic(ctx, topic, now)
	if err == nil {
		e.deletions[topic] = d
	}
	return d, err
}

// CopiesOf implements Eraser.
func (e *surveyOnce) CopiesOf(ctx context.Context, topic string, erased bool) retention.Copies {
	q := copiesQuery{topic, erased}
	if _, known := e.copies[q]; !known {
		e.copies[q] = e.Eraser.CopiesOf(ctx, topic, erased)
	}
	return e.copies[q]
}
