package proxy

import (
	"context"
	"net/http"
	"time"
)

// backlogTime is how long after the start a request may be one that waited for the start. It also
// leaves the app time to run such a request.
const backlogTime = 30 * time.Second

// A backlog protects the requests that waited in the listener's queue while oncegate restarted.
// Their clients may have given up meanwhile. The app alone would have received those requests,
// and some senders never retry, so they must still run.
type backlog struct {
	period context.Context // ends after backlogTime
	end    context.CancelFunc
}

// newBacklog returns a backlog whose period starts now. If exists is false, the period is over.
func newBacklog(exists bool) backlog {
	period, end := context.WithTimeout(context.Background(), backlogTime)
	if !exists {
		end()
	}
	return backlog{period, end}
}

// protect returns a request that its client cannot cancel before the backlog's period has ended.
// The caller must call done when it has served the request.
func (b backlog) protect(req *http.Request) (_ *http.Request, done func()) {
	if b.period.Err() != nil {
		return req, func() {}
	}
	client := req.Context()
	ctx, cancel := context.WithCancel(context.WithoutCancel(client))
	stop := context.AfterFunc(b.period, func() { context.AfterFunc(client, cancel) })
	return req.WithContext(ctx), func() {
		stop()
		cancel()
	}
}
