package oracle

import (
	"bufio"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/delivery"
)

// A nodeRequest is one line of input to node/oracle.mjs.
type nodeRequest struct {
	ID      int               `json:"id"`
	Oracle  string            `json:"oracle"`
	Preset  string            `json:"preset"`
	Op      string            `json:"op"`
	Method  string            `json:"method"`
	URL     string            `json:"url"`
	Header  map[string]string `json:"header"`
	Body    []byte            `json:"body"`
	Secret  string            `json:"secret"`
	Public  string            `json:"public"`
	Params  map[string]string `json:"params"`
	Arrived int64             `json:"arrived"` // Unix time in milliseconds
}

type nodeReply struct {
	ID     int               `json:"id"`
	OK     bool              `json:"ok"`
	Error  string            `json:"error"`
	Header map[string]string `json:"header"`
	Body   []byte            `json:"body"`
}

// node is a running node/oracle.mjs process.
type node struct {
	mu   sync.Mutex // guards the pipes
	in   io.WriteCloser
	out  *bufio.Reader
	last int
}

// startNode installs the SDKs if they are missing or outdated, and starts the process.
func startNode(t *testing.T) *node {
	t.Helper()
	wanted, err := os.Stat(filepath.Join("node", "package-lock.json"))
	if err != nil {
		t.Fatal(err)
	}
	if there, err := os.Stat(filepath.Join("node", "node_modules", ".package-lock.json")); err != nil || there.ModTime().Before(wanted.ModTime()) {
		install := exec.Command("npm", "ci", "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund")
		install.Dir = "node"
		if out, err := install.CombinedOutput(); err != nil {
			t.Fatalf("installing the SDKs: %v\n%s", err, out)
		}
	}
	cmd := exec.Command("node", "oracle.mjs")
	cmd.Dir, cmd.Stderr = "node", os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	n := &node{in: in, out: bufio.NewReaderSize(out, 1<<20)}
	t.Cleanup(func() {
		if err := in.Close(); err != nil {
			t.Error(err)
		}
		if err := cmd.Wait(); err != nil {
			t.Error(err)
		}
	})
	return n
}

// call sends the requests and returns their replies. It writes and reads concurrently,
// because the pipes would otherwise fill up.
func (n *node) call(t *testing.T, requests ...nodeRequest) []nodeReply {
	t.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	first := n.last + 1
	n.last += len(requests)
	written := make(chan error, 1)
	go func() {
		out := bufio.NewWriterSize(n.in, 1<<16)
		lines := json.NewEncoder(out)
		for i := range requests {
			requests[i].ID = first + i
			if err := lines.Encode(&requests[i]); err != nil {
				written <- err
				return
			}
		}
		written <- out.Flush()
	}()
	replies := make([]nodeReply, len(requests))
	for i := range replies {
		text, err := n.out.ReadBytes('\n')
		if err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(text, &replies[i]); err != nil || replies[i].ID != first+i {
			t.Fatalf("error %v, reply ID %d, want ID %d", err, replies[i].ID, first+i)
		}
	}
	if err := <-written; err != nil {
		t.Fatal(err)
	}
	return replies
}

func (f *fixture) nodeRequest(oracle, op string, d *delivery.Delivery) nodeRequest {
	q := nodeRequest{Oracle: oracle, Preset: f.Name, Op: op, Method: d.Method, URL: publicURL + d.Target, Header: map[string]string{}, Body: d.Body, Secret: f.secret, Public: f.public, Params: f.params}
	q.Arrived = d.Arrived.UnixMilli()
	for name, values := range d.Header {
		q.Header[strings.ToLower(name)] = latin1(values[0])
	}
	return q
}

// verifier returns an sdk that calls the named verify function in oracle.mjs.
func (n *node) verifier(oracle string) sdk {
	return func(t *testing.T, f *fixture, all []*delivery.Delivery) []bool {
		t.Helper()
		requests := make([]nodeRequest, len(all))
		for i, d := range all {
			requests[i] = f.nodeRequest(oracle, "verify", d)
		}
		verdicts := make([]bool, len(all))
		for i, a := range n.call(t, requests...) {
			verdicts[i] = a.OK
		}
		return verdicts
	}
}

// latin1 converts a header value as Node does, with one character per byte.
func latin1(value string) string {
	text := make([]rune, len(value))
	for i := range text {
		text[i] = rune(value[i])
	}
	return string(text)
}

// nodeSDKs maps each preset to its verify function in oracle.mjs.
var nodeSDKs = map[string]string{
	"github": "github", "square": "square", "adyen": "adyen", "adyen-platform": "adyen-platform", "paddle": "paddle",
	"shopify": "shopify", "hubspot": "hubspot", "box": "box", "contentful": "contentful", "coinbase-commerce": "coinbase-commerce",
	"amazon-sns": "amazon-sns", "mercado-pago": "mercado-pago", "gocardless": "gocardless", "workos": "workos", "braintree": "braintree",
	"linear": "linear", "dropbox-sign": "dropbox-sign", "discord-interactions": "discord", "discord-events": "discord", "clerk": "clerk",
	"chargebee": "chargebee", "telegram": "telegram", "mollie": "mollie", "zoom": "zoom", "meta": "meta", "paystack": "paystack",
	"lemonsqueezy": "tern", "woocommerce": "tern", "sentry": "tern",
}

// TestNodeSDKs checks that each SDK accepts oncegate's signatures, and gives the same
// verdict as oncegate when one bit of a delivery is flipped.
func TestNodeSDKs(t *testing.T) {
	n := startNode(t)
	for name, oracle := range nodeSDKs {
		t.Run(name, func(t *testing.T) {
			agree(t, name, nodeDifferences[name], n.verifier(oracle))
		})
	}
}

// TestNodeSDKsSign checks that oncegate accepts the SDKs' signatures.
func TestNodeSDKsSign(t *testing.T) {
	n := startNode(t)
	for _, name := range []string{"github", "contentful", "braintree", "adyen", "coinbase-commerce", "workos"} {
		t.Run(name, func(t *testing.T) {
			f := prepare(t, name)
			d := f.Delivery("/hooks/" + name)
			d.Arrived = time.Now()
			a := n.call(t, f.nodeRequest(name, "sign", d))[0]
			if !a.OK {
				t.Fatal(a.Error)
			}
			for name, value := range a.Header {
				d.Header.Set(name, value)
			}
			if a.Body != nil {
				d.Body = a.Body
			}
			wantAccepted(t, f, d)
		})
	}
}
