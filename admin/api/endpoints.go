package api

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"oncegate/admin"
	"oncegate/admin/session"
)

// An endpoint is one thing that can be asked.
type endpoint struct {
	method, path, summary string
	parameters            []parameter
	body                  any  // what a request's body is read into; nil: it has none
	result                any  // a value of the answer's type
	decides               bool // a token that may only look is refused
	do                    func(context.Context) (any, error)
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

// endpoints returns all of them, bound to the input of one request.
func (s *Server) endpoints(in *input) []endpoint {
	deciding := s.deciding(in)
	for i := range deciding {
		deciding[i].decides = true
	}
	return slices.Concat(s.aboutEvents(in), s.aboutTurns(in), s.aboutTraffic(in), s.aboutInbox(in), s.aboutItself(in), deciding)
}

const claimPath = "/v1/claims/{scope}/{digest}"

func (s *Server) aboutEvents(in *input) []endpoint {
	service := s.o.Service
	return []endpoint{
		get("/v1/claims", "Find claims.", func(ctx context.Context) (admin.Page, error) {
			return service.Find(ctx, in.Query)
		}, in.claimParameters()...),
		get(claimPath, "All that is known of one event.", func(ctx context.Context) (*admin.History, error) {
			return service.Show(ctx, in.Scope, in.digest, in.Body)
		}, in.bodyParameter()),
		get(claimPath+"/request", "An event's kept request, redacted.", func(ctx context.Context) (*admin.Request, error) {
			return service.Request(ctx, in.Scope, in.digest)
		}),
		get("/v1/events", "All that is known of the events with one key.", func(ctx context.Context) (Events, error) {
			if in.Key == "" {
				return Events{}, wrong("key", "must be given: the event's key")
			}
			histories, err := service.ShowKey(ctx, in.Scope, in.Key, in.Body)
			return Events{histories}, err
		}, parameter{"key", &in.Key, "The event key, or scope:key. Required."}, parameter{"scope", &in.Scope, "Only in this scope."}, in.bodyParameter()),
		get("/v1/decisions", "Who decided what, and why.", func(ctx context.Context) (Decisions, error) {
			log, err := service.Decisions(ctx, in.within, in.Limit)
			return Decisions{log}, err
		}, in.withinParameter("all that evidence has"), in.limitParameter()),
	}
}

func (s *Server) aboutTraffic(in *input) []endpoint {
	service := s.o.Service
	return []endpoint{
		get("/v1/routes", "The routes, their modes and policies.", s.routes),
		get("/v1/report", "Deliveries of all replicas by route, in sum and over time.", func(ctx context.Context) (*admin.Report, error) {
			return service.Report(ctx, cmp.Or(in.within, 24*time.Hour), in.bucket)
		}, in.withinParameter("24h"), parameter{"bucket", &in.bucket, "Also in buckets of so many hours, as in 1h or 1d."}),
		get("/v1/stats", "Count evidence and claims. It reads the whole store; /v1/report does not.", func(ctx context.Context) (*admin.Stats, error) {
			return service.Stats(ctx, in.within)
		}, in.withinParameter("all that evidence has")),
		get("/v1/refused", "What was refused, and what enforcing would have refused.", func(ctx context.Context) (r Refusals, _ error) {
			groups, err := service.Refusals(ctx)
			if err != nil { // then this replica's samples are wanted all the more
				r.StoreError = err.Error()
			}
			r.Groups, r.Refused = append([]admin.Refusal{}, groups...), s.o.Refused()
			return r, nil
		}),
		post("/v1/routes/{route}/explain", "What a route would make of a request. Nothing is forwarded.", func(ctx context.Context, c Capture) (*admin.Explanation, error) {
			return service.Explain(ctx, in.route, []byte(c.Request))
		}),
	}
}

func (s *Server) routes(ctx context.Context) (Routes, error) {
	routes, err := s.o.Service.Routes(ctx)
	return Routes{routes, s.o.Service.JobScopes()}, err
}

func (s *Server) aboutItself(in *input) []endpoint {
	return []endpoint{
		get("/v1/status", "The store and the replicas. It answers while the store is away.", func(ctx context.Context) (*admin.Status, error) {
			return s.o.Service.Status(ctx), nil
		}),
		get("/v1/whoami", "Whose the token is.", func(context.Context) (Identity, error) {
			identity := Identity{Name: in.token.Name, ReadOnly: in.token.ReadOnly, Namespace: s.o.Service.Namespace}
			if u := s.o.Service.Settings().AdminURL; u != nil {
				identity.PageURL = u.String()
			}
			return identity, nil
		}),
		post("/v1/logins", "A link into the page.", func(_ context.Context, l LoginRequest) (Login, error) {
			return Login{"/login?ticket=" + session.Ticket(in.token, l.Who), time.Now().Add(session.TicketTime).UTC()}, nil
		}),
		get("/v1/openapi.json", "This description.", func(context.Context) (json.RawMessage, error) { return openAPI, nil }),
	}
}

func (s *Server) deciding(in *input) []endpoint {
	service := s.o.Service
	return []endpoint{
		post("/v1/decisions", "Decide about claims, each as it was shown.", func(ctx context.Context, d admin.Decision) (Outcomes, error) {
			d.Who = in.token.Who(d.Who)
			outcomes, err := service.Decide(ctx, d)
			return Outcomes{outcomes}, err
		}),
		post(claimPath+"/taken", "Tell the others, for an hour, who is looking into an event.", func(ctx context.Context, m Mark) (Mark, error) {
			if len(m.Who) > 64 {
				return m, wrong("who", "must fit in 64 bytes")
			}
			m.Who = in.token.Who(m.Who)
			return m, service.Take(ctx, in.Scope, in.digest, m.Who, m.Taken)
		}),
		post("/v1/routes/{route}/switch", "Switch a route off for a time, on all replicas, or on again.", func(ctx context.Context, to admin.Switch) (Routes, error) {
			if err := service.Switch(ctx, in.route, in.token.Name, to); err != nil {
				return Routes{}, err
			}
			return s.routes(ctx)
		}),
	}
}
