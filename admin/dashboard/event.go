package dashboard

import (
	"context"
	"errors"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/lock"
)

// eventURL has the scope in its query, where any text is safe: a path may be cleaned.
func eventURL(path, scope string, digest lock.Digest) string {
	return link(path, "scope", scope, "digest", digest.String())
}

// claim is the one that eventURL named.
func (v *visit) claim() (scope string, digest lock.Digest, err error) {
	if digest.UnmarshalText([]byte(v.Form.Get("digest"))) != nil {
		err = admin.ErrNotFound
	}
	return v.Form.Get("scope"), digest, err
}

type event struct {
	*admin.History
	Choices    []choice
	Request    *admin.Request
	NoRequest  string
	LastAnswer *admin.Moment // the app's, where the claim stores none
	Place      string        // of evidence
}

func (h *handler) event(ctx context.Context, v *visit) (*view, error) {
	scope, digest, err := v.claim()
	if err != nil {
		return nil, err
	}
	history, err := h.Service.Show(ctx, scope, digest, true)
	if err != nil {
		return nil, err
	}
	e := &event{History: history, Choices: choices(history.Claim), Place: h.Service.EvidencePlace()}
	if e.Request, err = h.Service.Request(ctx, scope, digest); errors.Is(err, admin.ErrNoRequest) {
		e.NoRequest = err.Error()
	} else if err != nil {
		return nil, err
	}
	for i := range history.Timeline {
		if m := &history.Timeline[i]; m.Answer != nil {
			e.LastAnswer = m
		}
	}
	return &view{Template: "event", Title: "Event " + display.RowOf(&history.Claim).Key, Live: true, Revision: revision(history.Claim), Data: e}, nil
}

func (h *handler) take(ctx context.Context, v *visit) (*view, error) {
	scope, digest, err := v.claim()
	if err == nil {
		err = h.Service.Take(ctx, scope, digest, v.who(), v.PostForm.Has("taken"))
	}
	if err != nil {
		return nil, err
	}
	return v.redirect(eventURL("/event", scope, digest))
}
