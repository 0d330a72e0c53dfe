package configfile

import (
	"fmt"
	"strings"
	"testing"
)

func TestWarnsAboutObjectIDAsKey(t *testing.T) {
	const route = "version: 1\nupstream: http://127.0.0.1:1\nstate_dir: /tmp\nroutes:\n" +
		"  a: {path: /a, secrets: secret-of-a-route, verify: {hmac: sha256, header: X, format: \"{hex}\"}, key: %s}\n"
	for key, warns := range map[string]bool{
		"{json: /order_id}": true, "{json: /data/orderId}": true, "{json: /order/id}": true, "{header: X-Order-Id}": true, "{form: invoice}": true,
		"{json: /customer}": true, "{xml: /Order/OrderNumber}": true,
		"{json: /id}": false, "{json: /event_id}": false, "{header: X-Delivery}": false, "{json: /data/id}": false, "{json: /border_id}": false,
		"[{json: /order_id}, {json: /type}]": false, "{json: /order_id}, on_mismatch: run": false, "{header: Webhook-Id}": false,
	} {
		t.Run(key, func(t *testing.T) {
			c, err := Load(writeConfig(t, fmt.Sprintf(route, key)))
			if err != nil {
				t.Fatal(err)
			}
			if messages := fmt.Sprint(c.Warnings); strings.Contains(messages, "routes.a.key: looks like") != warns {
				t.Errorf("got warnings %s; want one about the key: %v", messages, warns)
			}
		})
	}
}
