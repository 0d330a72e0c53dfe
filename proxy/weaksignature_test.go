package proxy_test

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"net/http"
	"strings"
	"testing"

	"oncegate/provider"
	"oncegate/verify/signing"
)

// sameCRC returns two events with different IDs and the same CRC-32.
func sameCRC() (a, b string) {
	seen := map[uint32]string{}
	for i := uint64(0); ; i++ {
		b = fmt.Sprintf(`{"id":"WH-%x"}`, binary.BigEndian.AppendUint64(nil, i*0x9e3779b97f4a7c15))
		sum := crc32.ChecksumIEEE([]byte(b))
		if a, ok := seen[sum]; ok {
			return a, b
		}
		seen[sum] = b
	}
}

func TestPayPalSignatureRunsOnlyOneBody(t *testing.T) {
	t.Parallel()
	preset, err := provider.Get("paypal")
	if err != nil {
		t.Fatal(err)
	}
	key, err := signing.NewTestKey(preset.Verify)
	if err != nil {
		t.Fatal(err)
	}
	f := newPresetFixture(t, newMem(), "paypal", fmt.Sprintf("test_key: %q", key))
	body, forgedBody := sameCRC()
	for i, result := range []string{"fresh", "replay"} { // a retry has a new transmission ID
		d := preset.Delivery("/hook")
		d.Body = []byte(body)
		d.Header.Set("Paypal-Transmission-Id", fmt.Sprint(i))
		genuine, forged := f.complete(d), f.post("/hook", forgedBody)
		forged.Header = genuine.Header
		f.expect(genuine, 200, result)
		f.expect(forged, 200, "replay")
	}
	f.wantLogged(`"mismatch":true`, 2)
	f.wantHits(1)
}

func TestTwilioTextMayResembleAnErrorCode(t *testing.T) {
	t.Parallel()
	f := newPresetFixture(t, newMem(), "twilio", "")
	sms := func(fields string) *http.Request {
		d := f.route.Preset.Delivery("/hook")
		d.Body = fmt.Appendf(nil, "AccountSid=AC%s&%s&From=1&MessageSid=SM%[1]s", strings.Repeat("0", 32), fields)
		return f.complete(d)
	}
	f.expect(sms("Body=ErrorCode17"), 200, "fresh")
	f.expect(sms("Body=&ErrorCode=17"), 200, "replay")                                                 // an attacker's copy, with the same signature
	f.expect(sms("Body=ErrorCode17&ErrorCode=11200&ErrorUrl=https://shop.example/hook"), 200, "fresh") // for the fallback URL
}
