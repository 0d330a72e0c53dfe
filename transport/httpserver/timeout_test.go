//go:build integration

package httpserver

import (
	"io"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

func TestStandardTimesOutIncompleteHeaders(t *testing.T) {
	t.Parallel()
	r := newStandardFixture(t, echo)
	silent, slow := testenv.Dial(t, r.addr), testenv.Dial(t, r.addr)
	io.WriteString(slow, "GET / HTTP/1.1\r\nHost: h\r\n")
	for name, c := range map[string]*testenv.Client{"silent": silent, "slow": slow} {
		c.SetReadDeadline(time.Now().Add(3 * headerTimeout))
		if _, err := io.ReadAll(c); err != nil {
			t.Errorf("the server did not close the %s connection: %v", name, err)
		}
	}
}
