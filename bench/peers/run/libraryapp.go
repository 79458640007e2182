package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/bench/peers/internal/process"
)

// libraryPython is the interpreter that bench/library/install.sh provides.
const libraryPython = "library-python"

// libraryApp is a running library application, for Gesta or for PostgreSQL.
type libraryApp struct {
	*process.Server
	libraryData
	url    string
	http   *http.Transport
	suffix string // of the labels of its results
	lent   int    // the number of loans so far
	// countLoans asks the database.
	countLoans func(context.Context) (int, error)
}

// startLibrary starts the application in a directory of the repository. The caller must stop it.
func (s *section) startLibrary(ctx context.Context, data libraryData, dir string, env ...string) (*libraryApp, error) {
	port, err := process.FreePort()
	if err != nil {
		return nil, err
	}
	ready := make(chan struct{})
	setReady := sync.OnceFunc(func() { close(ready) })
	server, err := process.Start(process.Spec{
		Path: filepath.Join(s.tools, libraryPython), Env: env,
		Args: []string{"-m", "uvicorn", "app:app", "--app-dir", dir, "--host", "127.0.0.1", "--port", strconv.Itoa(port), "--no-access-log",
			"--timeout-keep-alive", "600", "--timeout-graceful-shutdown", "1"},
		Line: func(line string) {
			if strings.Contains(line, "Uvicorn running") {
				setReady()
			}
		},
	})
	if err != nil {
		return nil, err
	}
	select {
	case <-ready:
		return &libraryApp{
			Server: server, libraryData: data, url: fmt.Sprint("http://127.0.0.1:", port), http: &http.Transport{MaxIdleConnsPerHost: libraryCallers},
		}, nil
	case <-server.Exited():
	case <-ctx.Done():
	case <-time.After(time.Minute):
	}
	server.Stop()
	return nil, server.Failure()
}

// request returns the body of a response with the wanted status. It follows no redirects.
func (a *libraryApp) request(ctx context.Context, method, path string, form url.Values, want int) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, method, a.url+path, strings.NewReader(form.Encode()))
	if err != nil {
		return nil, err
	}
	if form != nil {
		request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	response, err := a.http.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != want {
		response.Body.Close()
		return nil, fmt.Errorf("%s %s returned %s, want %d", method, path, response.Status, want)
	}
	return response.Body, nil
}

// submit posts a form that the application must accept.
func (a *libraryApp) submit(ctx context.Context, path string, form url.Values) error {
	body, err := a.request(ctx, http.MethodPost, path, form, http.StatusSeeOther)
	if err != nil {
		return err
	}
	return body.Close()
}

// borrow makes the next n loans.
func (a *libraryApp) borrow(ctx context.Context, n int) error {
	first := a.lent
	a.lent += n
	return inParallel(ctx, n, func(ctx context.Context, i int) error {
		member, book := a.loan(first + i)
		return a.submit(ctx, "/members/"+member+"/borrow/"+book+"?id="+libraryKey(formKeys, first+i), nil)
	})
}

// showOverdue loads the overdue page n times.
func (a *libraryApp) showOverdue(ctx context.Context, n int) error {
	return inParallel(ctx, n, func(ctx context.Context, _ int) error {
		listed, err := a.overdue(ctx)
		if err == nil && listed != overdueLoans {
			return fmt.Errorf("the overdue page lists %d loans, want %d", listed, overdueLoans)
		}
		return err
	})
}

// overdue loads the overdue page, and returns the number of loans in its first list.
func (a *libraryApp) overdue(ctx context.Context) (int, error) {
	page, err := a.request(ctx, http.MethodGet, "/overdue", nil, http.StatusOK)
	if err != nil {
		return 0, err
	}
	defer page.Close()
	if _, err := io.Copy(io.Discard, page); err != nil {
		return 0, err
	}
	events, err := a.request(ctx, http.MethodGet, "/overdue/live", nil, http.StatusOK)
	if err != nil {
		return 0, err
	}
	defer events.Close()
	list, err := bufio.NewReader(events).ReadString('\n')
	return strings.Count(list, "badge overdue"), err
}

// inParallel calls work for 0 to n-1 from libraryCallers goroutines, until a call fails.
func inParallel(ctx context.Context, n int, work func(context.Context, int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var next atomic.Int64
	var callers sync.WaitGroup
	for range libraryCallers {
		callers.Go(func() {
			for i := int(next.Add(1)); i <= n && ctx.Err() == nil; i = int(next.Add(1)) {
				if err := work(ctx, i-1); err != nil {
					cancel(err)
				}
			}
		})
	}
	callers.Wait()
	return context.Cause(ctx)
}
