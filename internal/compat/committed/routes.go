package committed

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/compat/committed/document"
)

const (
	// requestTimeout bounds a request, because a cluster without a quorum does not respond.
	requestTimeout = 15 * time.Second
	// configureTimeout bounds a request that also waits for external systems.
	configureTimeout = time.Minute
)

// nodeStatusPath is the only route that is served without a quorum.
const nodeStatusPath = "/v1/node/status"

// route is an operation of the API.
type route struct {
	// path is followed by the names of the query parameters, as in "/errors?since&limit".
	method, path string
	timeout      time.Duration
	// serve returns the response: nil for an empty body, a reply, or a value to encode as JSON.
	serve func(*request) (any, error)
}

// pattern returns the route's pattern for http.ServeMux.
func (r route) pattern() string {
	path, _, _ := strings.Cut(r.path, "?")
	return r.method + " " + path
}

// checkQuery rejects a query that the route would partly ignore. A misspelled keepData would otherwise drop a table.
func (r route) checkQuery(text string) error {
	_, names, _ := strings.Cut(r.path, "?")
	if names == "" && r.method == http.MethodGet { // nothing can be misspelled, and nothing changes
		return nil
	}
	query, err := url.ParseQuery(text)
	if err != nil {
		return newProblem(http.StatusBadRequest, "invalid_parameter", "cannot parse the query: %s", err)
	}
	known := append(strings.Fields(strings.ReplaceAll(names, "&", " ")), "consistency") // every read is consistent
	for _, name := range slices.Sorted(maps.Keys(query)) {
		switch {
		case !slices.Contains(known, name):
			return newProblem(http.StatusBadRequest, "invalid_parameter", "unknown parameter %.40q; this route accepts %s", name, strings.Join(known, ", "))
		case len(query[name]) > 1:
			return newProblem(http.StatusBadRequest, "invalid_parameter", "the parameter %s is repeated", name)
		}
	}
	return nil
}

// documentRoutes returns the routes that releases 0.4 and later have in common, under a prefix.
func documentRoutes(prefix string) []route {
	all := []route{{http.MethodPost, prefix + "/proposal", requestTimeout, propose}}
	for _, kind := range document.Kinds {
		api, base := documentAPI{kind: kind, legacy: prefix == ""}, prefix+"/"+string(kind)
		all = append(all,
			route{http.MethodGet, base, requestTimeout, api.list},
			route{http.MethodPost, base + "/{id}", configureTimeout, api.post},
			route{http.MethodDelete, base + "/{id}?keepData", configureTimeout, api.delete},
			route{http.MethodGet, base + "/{id}/versions", requestTimeout, api.versions},
			route{http.MethodGet, base + "/{id}/versions/{version}", requestTimeout, api.version})
		if kind != document.KindType {
			all = append(all, route{http.MethodPost, base + "/{id}/rollback?to", configureTimeout, api.rollback})
		}
	}
	return all
}

// currentRoutes returns the routes of the current release that need a token.
func currentRoutes() []route {
	return append(documentRoutes("/v1"),
		route{http.MethodPost, "/v1/scrub", requestTimeout, startScrub},
		route{http.MethodGet, "/v1/import", requestTimeout, getImportStatus},
		route{http.MethodPost, "/v1/import", configureTimeout, importCommits},
		route{http.MethodPost, "/v1/import/handover/{id}", configureTimeout, startHandover},
		route{http.MethodPost, "/v1/import/handover/{id}/finish", configureTimeout, finishHandover},
		route{http.MethodGet, "/v1/import/handover/{id}", configureTimeout, getSlotProgress},
		route{http.MethodDelete, "/v1/import/handover/{id}", configureTimeout, cancelHandover},
		route{http.MethodPost, "/v1/import/ingestable/{id}", configureTimeout, importIngestable},
		route{http.MethodPost, "/v1/import/syncable/{id}", configureTimeout, importSyncable},
		route{http.MethodGet, "/v1/ingestable/{id}/status", requestTimeout, getIngestableStatus},
		route{http.MethodGet, "/v1/syncable/{id}/status", requestTimeout, getSyncableStatus},
		route{http.MethodGet, "/v1/syncable/{id}/errors?since&limit", requestTimeout, listDeadLetters},
		route{http.MethodPost, "/v1/syncable/{id}/deadletter", configureTimeout, parkFailing},
		route{http.MethodPost, "/v1/syncable/{id}/replay/{index}", configureTimeout, replayDeadLetter},
		route{http.MethodPost, "/v1/syncable/{id}/rebuild", configureTimeout, rebuild},
		route{http.MethodGet, "/v1/syncable/{id}/deadletter", requestTimeout, refuseDeadLetterList},
		route{http.MethodPost, "/v1/syncable/{id}/deadletter/{index}/acknowledge", requestTimeout, acknowledge},
		route{http.MethodGet, "/v1/type/{id}/pipeline", requestTimeout, getPipeline},
		route{http.MethodGet, "/v1/type/{id}/migration-errors?since&limit", requestTimeout, listMigrationErrors},
		route{http.MethodPost, "/v1/type/{id}/migration-retry/{index}", configureTimeout, retryMigration},
		route{http.MethodGet, "/v1/cluster/status", requestTimeout, getClusterStatus},
		route{http.MethodGet, nodeStatusPath, requestTimeout, getNodeStatus},
		route{http.MethodGet, "/v1/membership", requestTimeout, getMembership},
		route{http.MethodPost, "/v1/membership", configureTimeout, addMember},
		route{http.MethodPost, "/v1/membership/{id}/promote", configureTimeout, promoteMember},
		route{http.MethodDelete, "/v1/membership/{id}", configureTimeout, removeMember})
}

// legacyRoutes returns the routes of release 0.4.
func legacyRoutes() []route {
	return append(documentRoutes(""),
		route{http.MethodGet, "/type/{id}?start&end", requestTimeout, graphProposals},
		route{http.MethodGet, "/proposal?type&number", requestTimeout, listProposals})
}
