package differential

import (
	"slices"
	"testing"
)

// eagerJIT makes the tracing JIT compile almost all code that runs.
var eagerJIT = []string{
	"opcache.jit=tracing", "opcache.jit_buffer_size=128M",
	"opcache.jit_hot_func=2", "opcache.jit_hot_loop=2", "opcache.jit_hot_return=2", "opcache.jit_hot_side_exit=2",
	"opcache.jit_max_root_traces=50000", "opcache.jit_max_exit_counters=500000",
}

// curlHandlers have effects that the agent does not detect under the tracing JIT.
var curlHandlers = []string{"books a shipment with curl", "refunds with curl inside its transaction"}

// TestTracingJIT checks that pages and events can run the code that the JIT compiled for each other.
// The control has neither the agent nor the JIT.
func TestTracingJIT(t *testing.T) {
	if !*whole {
		t.Skip("needs -whole")
	}
	t.Parallel()
	s := newSite(t, postgres, eagerJIT...)
	handlers := s.handlers(t)
	alone := newControl(s, s.webhooksTo(s.aloneURL))
	pages := func(t *testing.T) {
		c := comparison{site: s, control: alone, entrance: s.webhooksTo(s.agentURL)}
		for _, h := range handlers {
			t.Run(h.Name, func(t *testing.T) { c.testAsAlone(t, h) })
		}
	}

	t.Run("pages", pages)
	for _, mode := range postgres.modes {
		t.Run(string(mode), func(t *testing.T) {
			c := comparison{site: s, mode: mode, control: alone, entrance: s.startProxy(t, mode)}
			for _, h := range handlers {
				test := c.test
				if slices.Contains(curlHandlers, h.Name) {
					test = c.testAsAlone
				}
				t.Run(h.Name, func(t *testing.T) { test(t, h) })
			}
		})
	}
	t.Run("pages again", pages)

	if response := s.sender.Send(t.Context(), s.agentURL+"/test/jit", newEvent("").Delivery()); string(response.Body) != "compiled" {
		t.Errorf("asking whether the JIT has compiled the app: got %v", response)
	}
}

// testAsAlone checks that the handler always ends as it does alone, whatever endings it declares.
func (c *comparison) testAsAlone(t *testing.T, h handler) {
	days := []failure{calm}
	for _, f := range h.Failures {
		days = append(days, f.Name)
	}
	for _, f := range days {
		t.Run(string(f), func(t *testing.T) {
			want := c.control.run(t, h, f)
			checkResult(t, c.site.run(t, c.entrance, h, f), want, c.comparedKinds(t, h))
		})
	}
}
