package cli

import (
	"io"
	"net/url"
	"strings"
	"testing"

	"oncegate/cmd/oncegate/internal/sender"
	"oncegate/engine/problem"
	"oncegate/transport/forward"
)

func TestSendTellsAMissingAgentFromAStoppedApp(t *testing.T) {
	p := &program{stdout: io.Discard, stderr: io.Discard}
	for want, cause := range map[string]error{"PHP agent": problem.ErrAgent, "start the app": &forward.Error{Kind: forward.Unreached}} {
		row := problem.Of(cause)
		err := p.printResponses("evt_1", &url.URL{}, []sender.Response{{Status: row.Status, Result: string(row.Outcome)}})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want %q in it", err, want)
		}
	}
}
