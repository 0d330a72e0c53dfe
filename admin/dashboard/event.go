package dashboard

import (
	"context"
	"errors"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/lock"
)

// eventURL returns a link to an event. The scope goes in the query, because browsers and
// routers may normalize a path.
func eventURL(path, scope string, digest lock.Digest) string {
	return link(path, "scope", scope, "digest", digest.String())
}

// eventID returns the event that a link from eventURL refers to.
func (v *visit) eventID() (scope string, digest lock.Digest, err error) {
	if digest.UnmarshalText([]byte(v.Form.Get("digest"))) != nil {
		err = admin.ErrNotFound
	}
	return v.Form.Get("scope"), digest, err
}

type event struct {
	*admin.History
	Choices      choices
	Request      *admin.Request
	NoRequest    string
	LastResponse *admin.TimelineEntry // the app's last logged response, shown if the claim has none
	Place        string               // where the delivery log is kept
}

func (h *handler) event(ctx context.Context, v *visit) (*view, error) {
	scope, digest, err := v.eventID()
	if err != nil {
		return nil, err
	}
	history, err := h.Service.Show(ctx, scope, digest, true)
	if err != nil {
		return nil, err
	}
	e := &event{History: history, Choices: choicesOnPage(history), Place: h.Service.DeliveryLogLocation()}
	if e.Request, err = h.Service.Request(ctx, scope, digest); errors.Is(err, admin.ErrNoRequest) {
		e.NoRequest = err.Error()
	} else if err != nil {
		return nil, err
	}
	for i := range history.Timeline {
		if entry := &history.Timeline[i]; entry.Response != nil {
			e.LastResponse = entry
		}
	}
	return &view{Template: "event", Title: "Event " + display.ShortKey(history.Event.Key, 60), Live: true, Revision: revision(history.Event), Data: e}, nil
}
