package cli

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"oncegate/admin"
	"oncegate/delivery"
	"oncegate/engine/storedrequest"
)

// printRawRequest prints the stored request of the only event in histories, in the form that send
// and explain read. It leaves out the headers whose values are redacted.
func (p *program) printRawRequest(ctx context.Context, a adminAPI, histories []*admin.History) error {
	if len(histories) > 1 {
		var names []string
		for _, h := range histories {
			names = append(names, printable(h.Event.Scope+":"+h.Event.Key))
		}
		return &usageError{fmt.Errorf("several events have this key; pass one of: %s", strings.Join(names, ", "))}
	}
	e := &histories[0].Event
	r, err := a.Request(ctx, e.Scope, e.Digest)
	if err != nil {
		return err
	}
	d := &delivery.Delivery{Method: r.Method, Target: r.Target, Host: r.Host, Header: http.Header{}, Body: r.Body}
	for _, row := range r.Header {
		if row.Value != storedrequest.RedactedText {
			d.Header.Add(row.Name, row.Value)
		}
	}
	return delivery.WriteDump(p.dataOut(), d)
}
