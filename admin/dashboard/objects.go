package dashboard

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"oncegate/admin"
)

type objects struct {
	Name     string
	Objects  []admin.Object
	Turns    []admin.Turn // the oldest
	Taken    int          // how many there are
	Unlisted bool         // Redis would go through all its keys for them
}

func (h *handler) objects(ctx context.Context, v *visit) (_ *view, err error) {
	o := &objects{Name: strings.TrimSpace(v.Form.Get("name"))}
	if o.Objects, err = h.Service.Objects(ctx, o.Name); err != nil {
		return nil, err
	}
	kind, key, _ := strings.Cut(o.Name, ":")
	o.Unlisted = key == "" && h.Service.Settings().Store.Kind == "redis"
	if !o.Unlisted {
		o.Turns, err = h.turns(ctx, kind, key)
	}
	o.Taken, o.Turns = len(o.Turns), o.Turns[:min(len(o.Turns), pageSize)]
	return &view{Template: "objects", Title: "Objects", Live: true, Data: o}, err
}

func (h *handler) turns(ctx context.Context, kind, key string) ([]admin.Turn, error) {
	found, err := h.Service.Turns(ctx, key)
	return slices.DeleteFunc(found.Turns, func(t admin.Turn) bool { return kind != "" && t.Of != kind }), err
}

// freeTurn goes by the token of the holder that was shown: the version changes with each
// renewal, and an event's next attempt has the same name.
func (h *handler) freeTurn(ctx context.Context, v *visit) (*view, error) {
	form, outcome := v.PostForm, admin.TurnOutcome{}
	turns, err := h.turns(ctx, form.Get("of"), form.Get("key"))
	if err == nil && len(turns) == 1 && fmt.Sprintf("%.8x", turns[0].Token) == form.Get("holder") {
		t := &turns[0]
		outcome, err = h.Service.FreeTurn(ctx, admin.TurnDecision{Of: t.Of, Key: t.Key, Version: t.Version, Who: v.who(), Reason: form.Get("reason")})
	}
	if err != nil || !outcome.Freed {
		return notice(http.StatusConflict, "Nothing was changed", "The turn has ended or changed since you looked."), err
	}
	return v.redirect("/objects")
}
