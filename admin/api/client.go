package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"oncegate/admin"
	"oncegate/admin/health"
	"oncegate/lock"
	"oncegate/telemetry/fleet"
)

// A Client calls the admin API of a running oncegate. Its methods mirror those of
// admin.Service. It is safe for concurrent use.
type Client struct {
	// URL is the admin listener's address, such as http://127.0.0.1:9181.
	URL   *url.URL
	Token string
	HTTP  *http.Client
}

// An APIError is an error response from the API.
type APIError struct {
	Status       int
	Code, Detail string
}

func (e *APIError) Error() string {
	return fmt.Sprintf("the admin API responded with %d: %s", e.Status, e.Detail)
}

// Is reports whether the server would send e's error code for target. For example,
// errors.Is(e, admin.ErrNotFound) works as it does with a local admin.Service. The generic
// code "failed" matches nothing.
func (e *APIError) Is(target error) bool {
	return e.Code != "failed" && e.Code == admin.FailureOf(target).Code
}

// ErrAPI means that the client got no valid response from the admin API.
var ErrAPI = errors.New("cannot reach the admin API")

// maxResponse limits the size of a response, in bytes.
const maxResponse = 256 << 20

// call sends one request and decodes the response into result.
func (c *Client) call(ctx context.Context, method, path string, query url.Values, body, result any) error {
	var sent []byte
	if body != nil {
		var err error
		if sent, err = json.Marshal(body); err != nil {
			return err
		}
	}
	response, err := c.open(ctx, method, path, query, sent)
	if err != nil {
		return err
	}
	defer response.Close()
	if err := json.NewDecoder(io.LimitReader(response, maxResponse)).Decode(result); err != nil {
		return fmt.Errorf("%w: cannot decode the response: %w", ErrAPI, err)
	}
	return nil
}

// open sends one request, and returns the body of a successful response.
func (c *Client) open(ctx context.Context, method, path string, query url.Values, body []byte) (io.ReadCloser, error) {
	at := c.URL.JoinPath(path)
	at.RawQuery = query.Encode()
	r, err := http.NewRequestWithContext(ctx, method, at.String(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Authorization", "Bearer "+c.Token)
	if body != nil {
		r.Header.Set("Content-Type", "application/json")
	}
	resp, err := c.HTTP.Do(r)
	if err != nil {
		return nil, fmt.Errorf("%w: %w; check that oncegate is running and that this is its admin address", ErrAPI, err)
	}
	ours := resp.Header.Get(apiHeader) != ""
	if ours && resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	if !ours {
		return nil, fmt.Errorf("%w: another server or an older oncegate responded with status %d; check that this is the admin address", ErrAPI, resp.StatusCode)
	}
	var p Problem
	if json.NewDecoder(io.LimitReader(resp.Body, maxResponse)).Decode(&p) != nil || p.Code == "" {
		return nil, fmt.Errorf("%w: got status %d without a problem document", ErrAPI, resp.StatusCode)
	}
	return nil, &APIError{resp.StatusCode, p.Code, p.Detail}
}

func getJSON[T any](ctx context.Context, c *Client, path string, parameters ...parameter) (result T, err error) {
	err = c.call(ctx, http.MethodGet, path, encode(parameters...), nil, &result)
	return result, err
}

func pathOf(scope string, digest lock.Digest) string {
	return "/v1/events/" + url.PathEscape(scope) + "/" + digest.String()
}

// Find calls [admin.Service.Find] on the server.
func (c *Client) Find(ctx context.Context, q admin.Query) (admin.Page, error) {
	return getJSON[admin.Page](ctx, c, "/v1/events", (&input{Query: q}).listParameters()...)
}

// Show calls [admin.Service.Show] on the server.
func (c *Client) Show(ctx context.Context, scope string, digest lock.Digest, body bool) (*admin.History, error) {
	return getJSON[*admin.History](ctx, c, pathOf(scope, digest), parameter{name: "body", value: &body})
}

// ShowKey calls [admin.Service.ShowKey] on the server.
func (c *Client) ShowKey(ctx context.Context, scope, key string, body bool) ([]*admin.History, error) {
	events, err := getJSON[Histories](ctx, c, "/v1/history",
		parameter{name: "scope", value: &scope}, parameter{name: "key", value: &key}, parameter{name: "body", value: &body})
	return events.Histories, err
}

// Request calls [admin.Service.Request] on the server.
func (c *Client) Request(ctx context.Context, scope string, digest lock.Digest) (*admin.Request, error) {
	return getJSON[*admin.Request](ctx, c, pathOf(scope, digest)+"/request")
}

// Decisions calls [admin.Service.Decisions] on the server.
func (c *Client) Decisions(ctx context.Context, q admin.AuditQuery) (admin.AuditPage, error) {
	return getJSON[admin.AuditPage](ctx, c, "/v1/decisions", (&input{audit: q}).auditParameters()...)
}

// Stats calls [admin.Service.Stats] on the server.
func (c *Client) Stats(ctx context.Context, within time.Duration) (*admin.Stats, error) {
	return getJSON[*admin.Stats](ctx, c, "/v1/stats", parameter{name: "within", value: &within})
}

func (c *Client) origin() string { return c.URL.Scheme + "://" + c.URL.Host }

// Plan calls [admin.Service.Plan] on the server.
func (c *Client) Plan(ctx context.Context, d admin.Decision) (plan *admin.Plan, err error) {
	err = c.call(ctx, http.MethodPost, "/v1/plans", nil, d, &plan)
	return plan, err
}

// Decide calls [admin.Service.Decide] on the server.
func (c *Client) Decide(ctx context.Context, d admin.Decision) ([]admin.Outcome, error) {
	var outcomes Outcomes
	err := c.call(ctx, http.MethodPost, "/v1/decisions", nil, d, &outcomes)
	return outcomes.Outcomes, err
}

// Login returns a single-use URL that logs the named operator in to the dashboard.
func (c *Client) Login(ctx context.Context, who string) (string, error) {
	var login Login
	err := c.call(ctx, http.MethodPost, "/v1/logins", nil, LoginRequest{who}, &login)
	return c.origin() + "/" + strings.TrimPrefix(login.Path, "/"), err
}

// Health calls [health.Check] on the server.
func (c *Client) Health(ctx context.Context) (*health.Report, error) {
	return getJSON[*health.Report](ctx, c, "/v1/health")
}

// RejectedDeliveries calls [admin.Service.RejectedDeliveries] on the server.
func (c *Client) RejectedDeliveries(ctx context.Context) ([]fleet.RejectedDelivery, error) {
	all, err := getJSON[RejectedDeliveries](ctx, c, "/v1/rejections/verified")
	return all.Deliveries, err
}
