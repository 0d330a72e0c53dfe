package flood

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/delivery"
	"oncegate/internal/sleep"
	"oncegate/provider"
	"oncegate/verify"
	"oncegate/verify/signing"
)

// trusted lists the providers that send legitimate events. Each has a timeout of at least
// ten seconds, which a busy machine can meet.
var trusted = []string{"stripe", "github", "standard-webhooks", "svix", "paystack"}

// A signer creates correctly signed deliveries for one preset.
type signer struct {
	preset *provider.Preset
	secret string
	signed *verify.Verifier
}

func newSigner(t testing.TB, name string) *signer {
	t.Helper()
	p, err := provider.Get(name)
	if err != nil {
		t.Fatal(err)
	}
	s := &signer{preset: p}
	if s.secret, err = signing.NewSecret(p.Verify); err != nil {
		t.Fatal(err)
	}
	s.signed, err = verify.Compile(p.Verify, verify.Options{Secrets: func() ([]string, error) { return []string{s.secret}, nil }})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *signer) path() string { return "/hooks/" + s.preset.Name }

// route returns the preset's route as YAML.
func (s *signer) route() string {
	return fmt.Sprintf("\n  %s: {path: %s, provider: %s, secrets: %q}", s.preset.Name, s.path(), s.preset.Name, s.secret)
}

// delivery returns the preset's sample with the given event ID and a fresh signature.
func (s *signer) delivery(id string) (*delivery.Delivery, error) {
	sample := s.preset.Sample
	from := sample.EventID
	if from == "" {
		from = strings.TrimPrefix(sample.Key[strings.LastIndexByte(sample.Key, '/')+1:], "#")
	}
	d := &delivery.Delivery{Method: sample.Method, Target: s.path(), Header: http.Header{}, Body: []byte(strings.ReplaceAll(sample.Body, from, id))}
	for name, value := range sample.Header {
		d.Header.Set(name, strings.ReplaceAll(value, from, id))
	}
	return signing.Complete(s.signed, d, time.Now())
}

// A legitSender sends the legitimate traffic and records the results.
type legitSender struct {
	url       string
	signers   []*signer
	client    *http.Client // a new connection for each delivery
	keepAlive *http.Client // reuses connections
	sending   sync.WaitGroup

	mu           sync.Mutex // guards the fields below
	took         []time.Duration
	events       []string
	acknowledged map[string]bool // the events for which a delivery got a 2xx
	failed       []string
	fails        int
}

func newLegitSender(url string, signers []*signer) *legitSender {
	return &legitSender{
		url: url, signers: signers,
		client:       &http.Client{Transport: &http.Transport{DisableKeepAlives: true}},
		keepAlive:    &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 8}},
		acknowledged: map[string]bool{},
	}
}

// deliver sends events at a steady rate until ctx is done, and waits for the responses. One
// event in ten has a concurrent duplicate, and one in ten a delayed one. Every third event
// uses a keep-alive connection.
func (l *legitSender) deliver(ctx context.Context, rate int) {
	tick := time.NewTicker(time.Second / time.Duration(rate))
	defer tick.Stop()
	for n := 0; ctx.Err() == nil; n++ {
		id, s := fmt.Sprintf("90%010d09", n), l.signers[n%len(l.signers)]
		l.mu.Lock()
		l.events = append(l.events, id)
		l.mu.Unlock()
		client := l.client
		if n%3 == 0 {
			client = l.keepAlive
		}
		l.sending.Go(func() { l.send(client, s, id) })
		switch n % 10 {
		case 4:
			l.sending.Go(func() { l.send(client, s, id) })
		case 9:
			l.sending.Go(func() {
				sleep.For(ctx, 3*time.Second)
				l.send(client, s, id)
			})
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
	l.sending.Wait()
	l.keepAlive.CloseIdleConnections()
}

// send makes one delivery with the provider's timeout and records the result.
func (l *legitSender) send(client *http.Client, s *signer, id string) {
	began := time.Now()
	err := l.try(client, s, id)
	took := time.Since(began)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.took = append(l.took, took)
	if err == nil {
		l.acknowledged[id] = true
		return
	}
	l.fails++
	if len(l.failed) < 20 {
		l.failed = append(l.failed, fmt.Sprintf("%s %s after %v: %v", s.preset.Name, id, took.Round(time.Millisecond), err))
	}
}

func (l *legitSender) try(client *http.Client, s *signer, id string) (err error) {
	d, err := s.delivery(id)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.preset.SenderTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, d.Method, l.url+d.Target, bytes.NewReader(d.Body))
	if err != nil {
		return err
	}
	request.Header = d.Header
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, response.Body.Close()) }()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("%s %s: %.200s", response.Status, response.Header.Get("Oncegate-Result"), body)
	}
	return nil
}

// dialerFrom returns a dialer with the given source address, so that attackers do not
// exhaust the legitimate senders' ports.
func dialerFrom(address string) net.Dialer {
	return net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}}
}
