package api

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"oncegate/admin"
	"oncegate/admin/health"
)

// An endpoint describes one API operation, for both the server and openapi.json.
type endpoint struct {
	method, path, summary string
	parameters            []parameter
	body                  any  // where to decode the request body, or nil
	result                any  // a zero value of the response type
	writes                bool // read-only tokens are rejected
	do                    func(context.Context) (any, error)
	// stream, if set, handles the request instead of do, without a time limit. Its body and its
	// response are sequences of JSON values. It returns an error only before it has responded.
	stream func(http.ResponseWriter, *http.Request) error
}

func get[R any](path, summary string, do func(context.Context) (R, error), parameters ...parameter) endpoint {
	return endpoint{
		method: "GET", path: path, summary: summary, parameters: parameters, result: *new(R),
		do: func(ctx context.Context) (any, error) { return do(ctx) },
	}
}

func post[B, R any](path, summary string, do func(context.Context, B) (R, error)) endpoint {
	body := new(B)
	return endpoint{
		method: "POST", path: path, summary: summary, body: body, result: *new(R),
		do: func(ctx context.Context) (any, error) { return do(ctx, *body) },
	}
}

// endpoints returns all API endpoints. Their handlers read their arguments from in, so the
// server builds a new list for each request.
func (s *Server) endpoints(in *input) []endpoint {
	deciding := s.writeEndpoints(in)
	for i := range deciding {
		deciding[i].writes = true
	}
	return slices.Concat(s.eventEndpoints(in), s.trafficEndpoints(in), s.inboxEndpoints(in), s.serverEndpoints(in), deciding)
}

const eventPath = "/v1/events/{scope}/{digest}"

func (s *Server) eventEndpoints(in *input) []endpoint {
	service := s.o.Service
	return []endpoint{
		get("/v1/events", "List events.", func(ctx context.Context) (admin.Page, error) {
			return service.Find(ctx, in.Query)
		}, in.listParameters()...),
		get(eventPath, "Get an event's history.", func(ctx context.Context) (*admin.History, error) {
			return service.Show(ctx, in.Scope, in.digest, in.Body)
		}, in.bodyParameter()),
		get(eventPath+"/request", "Get an event's stored request, with secrets removed.", func(ctx context.Context) (*admin.Request, error) {
			return service.Request(ctx, in.Scope, in.digest)
		}),
		get("/v1/history", "Get the history of every event that has a given key.", func(ctx context.Context) (Histories, error) {
			if in.Key == "" {
				return Histories{}, invalid("key", "is required")
			}
			histories, err := service.ShowKey(ctx, in.Scope, in.Key, in.Body)
			return Histories{histories}, err
		}, parameter{"key", &in.Key, "The event key, or scope:key. Required."}, parameter{"scope", &in.Scope, "Only in this scope."}, in.bodyParameter()),
		post("/v1/plans", "Describe what a decision would do. This changes nothing, and needs no reason.", service.Plan),
		get("/v1/decisions", "List the audit log.", func(ctx context.Context) (admin.AuditPage, error) {
			if in.within > 0 {
				if !in.audit.From.IsZero() {
					return admin.AuditPage{}, invalid("within", "cannot be combined with from")
				}
				in.audit.From = time.Now().Add(-in.within)
			}
			return service.Decisions(ctx, in.audit)
		}, append(in.auditParameters(), in.withinParameter("the whole log"))...),
	}
}

func (s *Server) trafficEndpoints(in *input) []endpoint {
	service := s.o.Service
	return []endpoint{
		get("/v1/routes", "List routes with their modes and policies.", func(context.Context) (Routes, error) {
			return Routes{service.Routes(), service.JobScopes()}, nil
		}),
		get("/v1/report", "Count the deliveries of all replicas by route.", func(ctx context.Context) (*admin.Report, error) {
			return service.Report(ctx, cmp.Or(in.within, 24*time.Hour), in.bucket)
		}, in.withinParameter("24h"), parameter{"bucket", &in.bucket, "Also split the counts into periods of this length, such as 1h or 1d."}),
		get("/v1/stats", "Count deliveries by route, and list the late duplicates.", func(ctx context.Context) (*admin.Stats, error) {
			return service.Stats(ctx, in.within)
		}, in.withinParameter("24h")),
		get("/v1/rejections", "List rejected deliveries, including those that enforce mode would have rejected.", func(ctx context.Context) (r Rejections, _ error) {
			groups, err := service.Rejections(ctx)
			// If the store fails, report the error in a field and still respond
			// successfully. The response also has samples of rejected deliveries from this
			// replica's memory, which are most useful during a store outage.
			if err != nil {
				r.StoreError = err.Error()
			}
			r.Groups = append([]admin.Rejection{}, groups...)
			r.Rejected = s.o.Rejected()
			return r, nil
		}),
		get("/v1/rejections/verified", "List verified deliveries that were rejected and have not been accepted since.", func(ctx context.Context) (RejectedDeliveries, error) {
			all, err := service.RejectedDeliveries(ctx)
			return RejectedDeliveries{all}, err
		}),
	}
}

func (s *Server) serverEndpoints(in *input) []endpoint {
	return []endpoint{
		get("/v1/health", "Get the state and the problems of each route. This works while the store is down.", func(ctx context.Context) (*health.Report, error) {
			return health.Check(ctx, s.o.Service), nil
		}),
		get("/v1/status", "Get the health of the store and the replicas. This works while the store is down.", func(ctx context.Context) (*admin.Status, error) {
			return s.o.Service.Status(ctx), nil
		}),
		get("/v1/whoami", "Describe the caller's token.", func(context.Context) (Identity, error) {
			identity := Identity{Name: in.token.Name, ReadOnly: in.token.ReadOnly, Namespace: s.o.Service.Namespace}
			if u := s.o.Service.Settings().AdminURL; u != nil {
				identity.DashboardURL = u.String()
			}
			return identity, nil
		}),
		post("/v1/logins", "Create a single-use login link for the dashboard. During a store outage, the link works only in the process that created it.", func(ctx context.Context, l LoginRequest) (Login, error) {
			expires := time.Now().Add(admin.TicketLifetime).UTC()
			ticket, err := s.sessions.NewTicket(ctx, in.token, l.Who)
			return Login{"/login?ticket=" + ticket, expires}, err
		}),
		get("/v1/openapi.json", "Get this OpenAPI document.", func(context.Context) (json.RawMessage, error) { return openAPI, nil }),
	}
}

func (s *Server) writeEndpoints(in *input) []endpoint {
	service := s.o.Service
	return []endpoint{
		post("/v1/decisions", "Apply an action to events. Events that no longer have the given version are skipped.", func(ctx context.Context, d admin.Decision) (Outcomes, error) {
			d.Who = in.token.Who(d.Who)
			outcomes, err := service.Decide(ctx, d)
			return Outcomes{outcomes}, err
		}),
		{
			method: "POST", path: "/v1/retries", body: new(admin.Decision), result: RetryProgress{},
			summary: "Retry any number of events, and stream the progress. In the body, further events may follow the decision, one on each line. " +
				"Closing the connection stops the retry after its current request.",
			stream: func(w http.ResponseWriter, r *http.Request) error { return s.retry(w, r, in.token) },
		},
	}
}
