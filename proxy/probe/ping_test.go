package probe

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
)

func TestFindServersTellsAnAppFromAFirewall(t *testing.T) {
	for status, wantPlain := range map[int]bool{
		http.StatusNotFound: true, http.StatusNoContent: true, http.StatusFound: true,
		http.StatusForbidden: false, http.StatusTooManyRequests: false, http.StatusServiceUnavailable: false,
	} {
		var requests atomic.Int32
		balancer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			switch requests.Add(1) % 3 {
			case 0:
				w.WriteHeader(status)
			case 1:
				Pong(w, "a")
			default:
				Pong(w, "b")
			}
		}))
		found := FindServers(t.Context(), balancer.Client(), balancer.URL)
		balancer.Close()
		if !slices.Equal(found.Replicas, []string{"a", "b"}) || found.Plain != wantPlain {
			t.Errorf("status %d: got %+v, want two replicas and Plain = %v", status, found, wantPlain)
		}
	}
}
