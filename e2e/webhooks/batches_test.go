package webhooks

import (
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"hash"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

const batchSite = "https://shop.example"

// batchSenders sign a JSON array of events for the public URL address, as each provider does.
var batchSenders = map[string]func(address, events string) harness.Delivery{
	"gocardless": func(_, events string) harness.Delivery {
		body := `{"events":` + events + `,"meta":{"webhook_id":"WB1"}}`
		header := http.Header{"Content-Type": {"application/json"}, "Webhook-Signature": {signature(harness.Secret, body)}}
		return harness.Delivery{Header: header, Body: []byte(body)}
	},
	"hubspot": func(address, events string) harness.Delivery {
		now := strconv.FormatInt(time.Now().UnixMilli(), 10)
		header := http.Header{"Content-Type": {"application/json"}}
		header.Set("X-HubSpot-Request-Timestamp", now)
		header.Set("X-HubSpot-Signature-v3", base64Signature(sha256.New, "POST"+address+events+now))
		header.Set("X-HubSpot-Signature", fmt.Sprintf("%x", sha256.Sum256([]byte(harness.Secret+events))))
		return harness.Delivery{Header: header, Body: []byte(events)}
	},
	"mandrill": func(address, events string) harness.Delivery {
		header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
		header.Set("X-Mandrill-Signature", base64Signature(sha1.New, address+"mandrill_events"+events))
		return harness.Delivery{Header: header, Body: []byte(url.Values{"mandrill_events": {events}}.Encode())}
	},
}

func base64Signature(algorithm func() hash.Hash, text string) string {
	mac := hmac.New(algorithm, []byte(harness.Secret))
	mac.Write([]byte(text))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// twoEvents returns events that have the key of every provider in batchSenders.
func twoEvents(first, second string) string {
	const event = `{"id":%[1]q, "_id":%[1]q, "eventId":%[1]q, "event":"open", "occurredAt":1, "subject":"50 %% off & more + ü \u00fc \/"}`
	return "[" + fmt.Sprintf(event, first) + ", " + fmt.Sprintf(event, second) + "]"
}

// The app in testdata/batches verifies signatures, and knows nothing about oncegate.
func TestOverlappingBatchesRunEachEventOnceInPHP(t *testing.T) {
	t.Parallel()
	root := testenv.Dir(t)
	if err := os.CopyFS(root, os.DirFS("testdata/batches")); err != nil {
		t.Fatal(err)
	}
	if err := testenv.Own(root); err != nil {
		t.Fatal(err)
	}
	fpm := testenv.PHPFPM(t, testenv.Pool{Children: 2, Env: map[string]string{"SECRET": harness.Secret, "SITE": batchSite}})
	nginx := nginxForScript(t, root, fpm)

	ways := map[string]string{
		"nginx":   "mode: enforce",
		"inbox":   "mode: inbox",
		"fastcgi": fmt.Sprintf("mode: enforce, upstream: 'fcgi+unix:%s?root=%s'", fpm.Socket, root),
		"whole":   "mode: enforce, batch: whole",
	}
	var routes strings.Builder
	for provider := range batchSenders {
		for way, settings := range ways {
			fmt.Fprintf(&routes, "\n  %[1]s-%[2]s: {path: /%[1]s/%[2]s, provider: %[1]s, secrets: %[3]s, %[4]s}", provider, way, harness.Secret, settings)
		}
	}
	gate := binary.Serve(t, harness.Config{Upstream: nginx.URL, Top: "public_url: " + batchSite, Routes: routes.String()})
	sender := harness.NewSender()
	t.Cleanup(sender.Close)

	for provider, sign := range batchSenders {
		for _, c := range []struct{ way, server, want string }{
			{"alone", nginx.URL, "a b b c "},
			{"whole", gate.URL, "a b b c "},
			{"nginx", gate.URL, "a b c "},
			{"inbox", gate.URL, "a b c "},
			{"fastcgi", gate.URL, "a b c "},
		} {
			t.Run(provider+", "+c.way, func(t *testing.T) {
				path := "/" + provider + "/" + c.way
				var ran []byte
				for _, ids := range [][2]string{{"a", "b"}, {"b", "c"}} {
					if got := sender.Send(t.Context(), c.server+path, sign(batchSite+path, twoEvents(ids[0], ids[1]))); !got.OK() {
						t.Fatalf("got %v, want a success", got)
					}
					testenv.Eventually(t, ids[1]+" has run", func() bool {
						ran, _ = os.ReadFile(filepath.Join(root, provider+"-"+c.way)) // the file is missing before the first run
						return strings.Contains(string(ran), ids[1])
					})
				}
				if string(ran) != c.want {
					t.Errorf("the app ran %q, want %q", ran, c.want)
				}
			})
		}
	}
}
