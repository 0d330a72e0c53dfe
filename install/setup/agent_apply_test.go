package setup

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/config"
	"oncegate/transport/agentproto"
)

func TestAgentCheckIsRetriedAfterATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		timeouts := 2
		must(t, awaitAgent(t.Context(), 10*time.Second, func() error {
			if timeouts == 0 {
				return nil
			}
			timeouts--
			time.Sleep(30 * time.Second)
			return context.DeadlineExceeded
		}))
	})
}

func TestInitReportsTheAgentsWarning(t *testing.T) {
	p, _ := newAgentFixture(t, toPHP).plan(t, "current", withAgent())
	key := p.Config.AgentKey
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ticket, err := key.ParseTicket(r.Header.Get(agentproto.TicketHeader))
		if err != nil {
			t.Error(err)
			return
		}
		outcome := &agentproto.Outcome{Nonce: ticket.Nonce, Result: agentproto.OK, Warning: agentproto.WarnTracingJIT}
		w.Header().Set(agentproto.OutcomeHeader, key.SignOutcome(outcome))
	}))
	defer app.Close()
	p.Config.Routes[0].Upstream = config.Upstream{Scheme: "http", Address: app.Listener.Addr().String()}

	must(t, p.confirmAgent(t.Context()))
	wantTexts(t, fmt.Sprint(p.Report), "tracing JIT", "opcache.jit=function")
}

func TestInitContinuesWithoutTheAgentOnlyIfTheSiteCannotUseIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for cause, want := range map[error]bool{
			agentproto.ErrOldVersion:          true,
			agentproto.ErrOldJIT:              true,
			&agentproto.MissingTableError{}:   true,
			context.DeadlineExceeded:          false,
			agentproto.ErrExpiredTicket:       false,
			agentproto.ErrDatabaseUnreachable: false,
		} {
			err := awaitAgent(t.Context(), 10*time.Second, func() error { return cause })
			if err == nil {
				t.Errorf("%v: the check passed, want an error", cause)
			}
			if _, got := errors.AsType[*agentError](err); got != want {
				t.Errorf("%v: continues without the agent = %t, want %t", cause, got, want)
			}
		}
	})
}
