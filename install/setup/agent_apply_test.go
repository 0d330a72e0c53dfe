package setup

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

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

func TestInitContinuesWithoutTheAgentOnlyIfTheSiteCannotUseIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for cause, want := range map[error]bool{
			agentproto.ErrOldVersion:          true,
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
