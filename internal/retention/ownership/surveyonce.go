package ownership

import (
	"context"

	"github.com/gesta-db/gesta/internal/retention"
)

// surveyOnce finds the deletions and copies of each topic once for all the requests that a restore repeats. Nothing may
// be erased after the first call.
type surveyOnce struct {
	Eraser
	deletions map[string]topicDeletions
	copies    map[copiesQuery]retention.Copies
}

type topicDeletions struct{ deleted, recorded bool }

type copiesQuery struct {
	topic  string
	erased bool
}

func newSurveyOnce(e Eraser) *surveyOnce {
	return &surveyOnce{Eraser: e, deletions: map[string]topicDeletions{}, copies: map[copiesQuery]retention.Copies{}}
}

// Deletions implements Eraser.
func (e *surveyOnce) Deletions(ctx context.Context, topic string) (deleted, recorded bool, err error) {
	if d, known := e.deletions[topic]; known {
		return d.deleted, d.recorded, nil
	}
	deleted, recorded, err = e.Eraser.Deletions(ctx, topic)
	if err == nil {
		e.deletions[topic] = topicDeletions{deleted, recorded}
	}
	return deleted, recorded, err
}

// CopiesOf implements Eraser.
func (e *surveyOnce) CopiesOf(ctx context.Context, topic string, erased bool) retention.Copies {
	q := copiesQuery{topic, erased}
	if _, known := e.copies[q]; !known {
		e.copies[q] = e.Eraser.CopiesOf(ctx, topic, erased)
	}
	return e.copies[q]
}
