package servecmd

import (
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/demo"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// demoHistoryView has one row for each existing file, and keeps every version of it.
const demoHistoryView = `kind: view
name: files
topic: ` + demoTopic + `
history: true
columns:
  lines: {type: integer, initial: 0}
rules:
  - {types: [FileDeleted], delete: true}
  - {create: true, set: {lines: row.lines + data.added - data.removed}}
`

// demoSize queries the size of the repository.
const demoSize = "select count(*) as files, sum(lines) as lines from files"

// repositorySize is the result of demoSize.
type repositorySize struct{ Files, Lines int64 }

// demoMoment is the point after one of the imported events.
type demoMoment struct {
	events    int
	position  string
	committed time.Time // the event's time in Git
	size      repositorySize
}

// queryHistory runs one statement as of several past points, and verifies the results against a replay. The points are
// positions, because an import does not preserve recorded times.
func (d *demoRun) queryHistory() error {
	if _, _, err := d.server.Apply(d.Ctx, []client.Declarations{{Text: []byte(demoHistoryView)}}); err != nil {
		return err
	}
	moments, err := d.replayMoments()
	if err != nil {
		return err
	}
	d.step("Query the past", "one statement on a view with history, as of %d positions in the log:", len(moments))
	d.printf("    %s", demoSize)
	t := display.NewTable(d.Out, d.screenWidth(),
		display.Column{Title: "    as of event", Right: true},
		display.Column{Title: "Git date"},
		display.Column{Title: "files", Right: true},
		display.Column{Title: "lines", Right: true})
	for _, m := range moments {
		size, err := d.querySize(m)
		if err != nil {
			return err
		}
		err = t.Row(
			display.Thousands(uint64(m.events)),
			m.committed.Format(time.DateOnly),
			display.Thousands(uint64(size.Files)),
			display.Thousands(uint64(size.Lines)))
		if err != nil {
			return err
		}
	}
	return t.Flush()
}

// querySize runs demoSize as of a moment. It fails if the result differs from the replay.
func (d *demoRun) querySize(m demoMoment) (repositorySize, error) {
	result, err := d.server.Query(d.Ctx, client.Query{SQL: demoSize, At: "pos:" + m.position})
	if err != nil {
		return repositorySize{}, err
	}
	var sizes []repositorySize
	if err := result.Decode(&sizes); err != nil {
		return repositorySize{}, err
	}
	if len(sizes) != 1 || sizes[0] != m.size {
		const format = "as of event %d, the view has %+v, but the replayed events have %+v"
		return repositorySize{}, errs.New(errs.Internal, format, m.events, sizes, m.size)
	}
	return sizes[0], nil
}

// demoMomentInterval is the number of events between two moments.
const demoMomentInterval = 2100

// replayMoments replays the imported events in the order of the log, and returns evenly spaced moments and the last.
func (d *demoRun) replayMoments() ([]demoMoment, error) {
	reader := d.server.Read(d.Ctx, client.TopicScope(demoTopic), client.ReadOptions{Limit: demo.Events})
	defer reader.Close()
	var moments []demoMoment
	files := map[string]demo.File{}
	for n := 1; n <= demo.Events; n++ {
		e, err := reader.Next()
		if err != nil {
			return nil, err
		}
		file, err := files[e.Key].Fold(e.Type, e.Data)
		if err != nil {
			return nil, err
		}
		files[e.Key] = file
		if n%demoMomentInterval == 0 || n == demo.Events {
			moments = append(moments, demoMoment{events: n, position: reader.Position(), committed: e.Time, size: sizeOf(files)})
		}
	}
	return moments, nil
}

func sizeOf(files map[string]demo.File) (size repositorySize) {
	for _, f := range files {
		if f.Exists {
			size.Files++
			size.Lines += f.Lines
		}
	}
	return size
}
