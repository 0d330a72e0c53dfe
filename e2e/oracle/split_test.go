//go:build sdks

package oracle

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/provider"
	"oncegate/verify/signing"
)

// TestSDKsAcceptSplitBatches checks each preset that splits its batches and has an SDK.
func TestSDKsAcceptSplitBatches(t *testing.T) {
	n := startNode(t)
	presets, err := provider.All()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range presets {
		hasSDK := strings.Contains(p.TestedAgainst, "npm ") || strings.Contains(p.TestedAgainst, "github.com/")
		if !p.SplitBatches || !hasSDK {
			continue
		}
		t.Run(p.Name, func(t *testing.T) {
			accepts := n.verifier(nodeSDKs[p.Name])
			if goSDKs[p.Name] != nil {
				accepts = goVerifier(p.Name)
			}
			f := prepare(t, p.Name)
			wantSplitAccepted(t, f, f.batch(t), accepts)
		})
	}
	t.Run("hubspot's older signature", func(t *testing.T) {
		f := prepare(t, "hubspot")
		d := f.batch(t)
		d.Header.Set("X-HubSpot-Signature", fmt.Sprintf("%x", sha256.Sum256([]byte(f.secret+string(d.Body)))))
		wantSplitAccepted(t, f, d, n.verifier("hubspot-v1"))
	})
}

// batch returns a signed batch of two events, which are those of the preset's sample and probe.
func (f *fixture) batch(t *testing.T) *delivery.Delivery {
	t.Helper()
	probe := f.Probe.Body
	event := probe[strings.Index(probe, "[")+1 : strings.LastIndex(probe, "]")]
	d := f.Delivery("/hooks/" + f.Name)
	d.Body = []byte(strings.Replace(string(d.Body), "[", "["+event+", ", 1))
	d, err := signing.Complete(f.signer, d, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// wantSplitAccepted removes each event of a batch in turn. The SDK must accept the rest if it is
// signed again. Otherwise it must reject the rest, unless each event has its own signature.
func wantSplitAccepted(t *testing.T, f *fixture, batch *delivery.Delivery, accepts sdk) {
	t.Helper()
	rules, err := keyextract.Compile(f.KeySpec())
	if err != nil {
		t.Fatal(err)
	}
	keys := strings.Fields(f.key(batch))
	if len(keys) != 2 {
		t.Fatalf("the batch has the keys %q, want two", keys)
	}
	for _, key := range keys {
		rest, err := rules.Only(keyextract.Parse(batch), []string{key})
		if err != nil {
			t.Fatal(err)
		}
		unsigned := batch.WithBody(rest.Body)
		signed, err := signing.Transfer(f.verifier, batch, unsigned)
		if err != nil {
			t.Fatal(err)
		}
		signsEachEvent := f.Verify[0].Each != ""
		got := accepts(t, f, []*delivery.Delivery{batch, signed, unsigned})
		if want := []bool{true, true, signsEachEvent}; !slices.Equal(got, want) {
			t.Errorf("only %s: the SDK accepts the whole, signed and unsigned batch: %v, want %v", key, got, want)
		}
	}
}
