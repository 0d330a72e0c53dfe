package api

import (
	"bytes"
	"cmp"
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
	"oncegate/lock"
)

// A Client asks a running oncegate what a Service is asked. Its methods may be
// called concurrently.
type Client struct {
	// URL is the listener's, such as http://127.0.0.1:9181.
	URL   *url.URL
	Token string
	HTTP  *http.Client
}

// An APIError is a refusal by the API.
type APIError struct {
	Status       int
	Code, Detail string
}

func (e *APIError) Error() string { return fmt.Sprintf("the API answered %d: %s", e.Status, e.Detail) }

// Is lets callers ask what they would ask of a Service's error.
func (e *APIError) Is(target error) bool {
	return e.Code != "failed" && e.Code == admin.FailureOf(target).Code
}

// ErrAPI says that there is no API at the URL, or that it is out of reach.
var ErrAPI = errors.New("the API is out of reach")

// mostAnswer bounds what is read of an answer.
const mostAnswer = 256 << 20

// call asks once, and reads the answer into result.
func (c *Client) call(ctx context.Context, method, path string, query url.Values, body, result any) error {
	at := c.URL.JoinPath(path)
	at.RawQuery = query.Encode()
	var sent io.Reader
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return err
		}
		sent = bytes.NewReader(text)
	}
	r, err := http.NewRequestWithContext(ctx, method, at.String(), sent)
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+c.Token)
	if body != nil {
		r.Header.Set("Content-Type", "application/json")
	}
	resp, err := c.HTTP.Do(r)
	if err != nil {
		return fmt.Errorf("%w: %w; does oncegate run, and is this its admin address?", ErrAPI, err)
	}
	defer resp.Body.Close()
	if resp.Header.Get(apiHeader) == "" {
		return fmt.Errorf("%w: something else answered, with status %d, or an oncegate older than this command; is this the admin address?", ErrAPI, resp.StatusCode)
	}
	decoder := json.NewDecoder(io.LimitReader(resp.Body, mostAnswer))
	if resp.StatusCode != http.StatusOK {
		var p Problem
		if decoder.Decode(&p) != nil || p.Code == "" {
			return fmt.Errorf("%w: status %d and no problem document", ErrAPI, resp.StatusCode)
		}
		return &APIError{resp.StatusCode, p.Code, p.Detail}
	}
	if err := decoder.Decode(result); err != nil {
		return fmt.Errorf("%w: the answer can't be read: %w", ErrAPI, err)
	}
	return nil
}

// ask gets one value.
func ask[T any](ctx context.Context, c *Client, path string, parameters ...parameter) (result T, err error) {
	err = c.call(ctx, http.MethodGet, path, encode(parameters...), nil, &result)
	return result, err
}

func pathOf(scope string, digest lock.Digest) string {
	return "/v1/claims/" + url.PathEscape(scope) + "/" + digest.String()
}

// Find is Service.Find.
func (c *Client) Find(ctx context.Context, q admin.Query) (admin.Page, error) {
	return ask[admin.Page](ctx, c, "/v1/claims", (&input{Query: q}).claimParameters()...)
}

// Show is Service.Show.
func (c *Client) Show(ctx context.Context, scope string, digest lock.Digest, body bool) (*admin.History, error) {
	return ask[*admin.History](ctx, c, pathOf(scope, digest), parameter{name: "body", value: &body})
}

// ShowKey is Service.ShowKey.
func (c *Client) ShowKey(ctx context.Context, scope, key string, body bool) ([]*admin.History, error) {
	events, err := ask[Events](ctx, c, "/v1/events",
		parameter{name: "scope", value: &scope}, parameter{name: "key", value: &key}, parameter{name: "body", value: &body})
	return events.Events, err
}

// Request is Service.Request.
func (c *Client) Request(ctx context.Context, scope string, digest lock.Digest) (*admin.Request, error) {
	return ask[*admin.Request](ctx, c, pathOf(scope, digest)+"/request")
}

// Stats is Service.Stats.
func (c *Client) Stats(ctx context.Context, within time.Duration) (*admin.Stats, error) {
	return ask[*admin.Stats](ctx, c, "/v1/stats", parameter{name: "within", value: &within})
}

// Report is Service.Report.
func (c *Client) Report(ctx context.Context, within, bucket time.Duration) (*admin.Report, error) {
	return ask[*admin.Report](ctx, c, "/v1/report", parameter{name: "within", value: &within}, parameter{name: "bucket", value: &bucket})
}

// PageURL is Service.PageURL. Where none is configured it is the client's own.
func (c *Client) PageURL(ctx context.Context) (string, error) {
	identity, err := ask[Identity](ctx, c, "/v1/whoami")
	return cmp.Or(identity.PageURL, c.origin()), err
}

func (c *Client) origin() string { return c.URL.Scheme + "://" + c.URL.Host }

// Decide is Service.Decide.
func (c *Client) Decide(ctx context.Context, d admin.Decision) ([]admin.Outcome, error) {
	var outcomes Outcomes
	err := c.call(ctx, http.MethodPost, "/v1/decisions", nil, d, &outcomes)
	return outcomes.Outcomes, err
}

// Login returns a URL that leads a person into the page, once.
func (c *Client) Login(ctx context.Context, who string) (string, error) {
	var login Login
	err := c.call(ctx, http.MethodPost, "/v1/logins", nil, LoginRequest{who}, &login)
	return c.origin() + "/" + strings.TrimPrefix(login.Path, "/"), err
}
