package proxy

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

func TestBacklogDelaysCancellationOnlyDuringItsPeriod(t *testing.T) {
	for name, c := range map[string]struct {
		exists                    bool
		arrives, leaves, canceled time.Duration
	}{
		"no backlog":                     {false, 0, time.Second, time.Second},
		"the client leaves during it":    {true, 0, time.Second, backlogTime},
		"the client leaves after it":     {true, 0, time.Hour, time.Hour},
		"the request arrives afterwards": {true, time.Minute, time.Hour, time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start, b := time.Now(), newBacklog(c.exists)
				client, cancel := context.WithTimeout(t.Context(), c.leaves)
				defer cancel()
				time.Sleep(c.arrives)
				req, done := b.protect(httptest.NewRequestWithContext(client, http.MethodGet, "/", nil))
				defer done()
				<-req.Context().Done()
				if got := time.Since(start); got != c.canceled {
					t.Errorf("the request was canceled after %s, want %s", got, c.canceled)
				}
			})
		})
	}
}
