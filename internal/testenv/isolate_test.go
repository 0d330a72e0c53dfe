//go:build integration

package testenv_test

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestClosingAServerLeavesOtherConnectionsOpen(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Client", r.RemoteAddr)
	}))
	defer server.Close()
	clientAddress := func() string {
		response, err := http.Get(server.URL)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		return response.Header.Get("Client")
	}

	before := clientAddress()
	httptest.NewServer(http.NotFoundHandler()).Close()
	if after := clientAddress(); after != before {
		t.Errorf("the second request came from %s, want the open connection from %s", after, before)
	}
}
