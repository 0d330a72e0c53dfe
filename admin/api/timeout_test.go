package api

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/lock"
)

// An endlessCatalog never finishes a listing.
type endlessCatalog struct{ lock.Catalog }

func (endlessCatalog) List(ctx context.Context, _ lock.Filter, _ lock.Cursor, _ int) ([]lock.Record, error) {
	<-ctx.Done()
	return nil, lock.ErrUnavailable
}

// A deadlineRecorder rejects writes after its deadline, as a connection does.
type deadlineRecorder struct {
	*httptest.ResponseRecorder
	deadline time.Time
}

func (r *deadlineRecorder) SetWriteDeadline(deadline time.Time) error {
	r.deadline = deadline
	return nil
}

func (r *deadlineRecorder) Write(b []byte) (int, error) {
	if !time.Now().Before(r.deadline) {
		return 0, os.ErrDeadlineExceeded
	}
	return r.ResponseRecorder.Write(b)
}

func TestClientLearnsThatItsSearchTimedOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{
			Service: &admin.Service{Catalog: endlessCatalog{}, Scopes: func() []admin.Scope { return nil }},
			Tokens:  func() []admin.Token { return []admin.Token{{Name: "admin", Secret: adminToken}} },
			Log:     slog.New(slog.DiscardHandler),
		})
		req := httptest.NewRequest(http.MethodGet, "http://127.0.0.1/v1/events?text=88", nil)
		req.Header.Set("Authorization", "Bearer "+adminToken)
		r := &deadlineRecorder{ResponseRecorder: httptest.NewRecorder()}
		s.http.Handler.ServeHTTP(r, req)
		if got := r.Body.String(); !strings.Contains(got, "the search timed out") {
			t.Errorf("response = %d %q, want one that reports the timeout", r.Code, got)
		}
	})
}
