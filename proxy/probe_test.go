package proxy_test

import "testing"

func TestProbe(t *testing.T) {
	t.Parallel()
	for mode, result := range map[string]string{"enforce": "fresh", "observe": "observed"} {
		t.Run("oncegate responds itself in mode "+mode, func(t *testing.T) {
			f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nmode: "+mode))
			f.expect(f.post("/hooks/acme", "", "Oncegate-Probe", "1"), 422, "probe")
			f.wantHits(0)
			// A request with a body is a delivery, even if it has the probe header.
			f.expect(f.acme(`{"id":"evt_1"}`, "Oncegate-Probe", "1"), 200, result)
		})
	}
}
