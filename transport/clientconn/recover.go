package clientconn

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime"
	"runtime/debug"
)

// Recover says that a request was cut off by a programming error, and cuts it
// off: the sender gets no whole answer, and comes again. To be deferred by itself. What the panic
// says is left out unless it is the runtime's, since it may hold what was sent.
func Recover(log *slog.Logger, w http.ResponseWriter, req *http.Request) {
	what := recover()
	if what == nil {
		return
	}
	if err, ok := what.(error); !ok || !errors.Is(err, http.ErrAbortHandler) {
		text := fmt.Sprintf("%T", what)
		if err, ok := what.(runtime.Error); ok {
			text = err.Error()
		}
		log.Error("panic: a programming error of oncegate's cut a request off; please report it", "error", text, "stack", string(debug.Stack()))
	}
	if !req.ProtoAtLeast(1, 1) {
		Reset(w)
	}
	panic(http.ErrAbortHandler)
}
