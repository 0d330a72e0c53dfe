package proxy_test

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/telemetry"
)

// A panickingWriter panics with a value that contains a secret.
type panickingWriter struct{ httptest.ResponseRecorder }

func (*panickingWriter) Header() http.Header { panic("whsec_in_a_message") }

// A panic is logged with its stack but without its value, and aborts the response.
func TestPanicIsLoggedWithoutItsValue(t *testing.T) {
	t.Parallel()
	logged := new(testenv.Buffer)
	c := (&fixture{t: t, url: newApp(t).URL}).load("namespace: shop\n" + stripeRoute)
	handler, stop := handlerOf(t, c, telemetry.Options{Log: slog.New(slog.NewJSONHandler(logged, nil))})
	defer stop()
	func() {
		defer func() {
			if err, ok := recover().(error); !ok || !errors.Is(err, http.ErrAbortHandler) {
				t.Errorf("recovered %v, want ErrAbortHandler", err)
			}
		}()
		handler.ServeHTTP(new(panickingWriter), httptest.NewRequest("POST", "/stripe/webhook", strings.NewReader("{}")))
	}()
	text := logged.String()
	if !strings.Contains(text, `"level":"ERROR","msg":"panic while serving a request`) || !strings.Contains(text, "panic_test.go") {
		t.Errorf("logged:\n%s", text)
	}
	if strings.Contains(text, "whsec_in_a_message") {
		t.Errorf("the log quotes the panic:\n%s", text)
	}
}
