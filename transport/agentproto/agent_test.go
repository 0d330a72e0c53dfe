package agentproto

import (
	"encoding/base64"
	"errors"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

var key = Key(strings.Repeat("k", 32))

func TestTicketRoundTrip(t *testing.T) {
	want := NewTicket(Run, "shop", "stripe", time.Minute)
	want.SetEvent(strings.Repeat("e", 16<<10), 0)
	want.SetRequest("POST", "/hook?a=1&b=2", []byte("{}"))
	header := key.SignTicket(want)
	if got, err := key.ParseTicket(header); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	if len(header) > 2<<10 {
		t.Errorf("a long event key gives a header of %d bytes", len(header))
	}
}

// Markers outlive upgrades of oncegate, so their primary keys must never change.
func TestMarkerIsStable(t *testing.T) {
	ticket := NewTicket(Run, "shop", "stripe", time.Minute)
	ticket.SetEvent("evt_1", 2)
	if want := "c46053af0fbd6c6ef3bf73503d0af11ed7f2c30d2d98468d2729873bd50b157d"; ticket.Marker != want {
		t.Errorf("got %s, want %s", ticket.Marker, want)
	}
}

func TestParseOutcome(t *testing.T) {
	ticket := &Ticket{Operation: Run, Nonce: "n"}
	committed := &Outcome{Nonce: "n", Result: Committed}
	header := func(values ...string) http.Header { return http.Header{OutcomeHeader: values} }
	for name, c := range map[string]struct {
		header http.Header
		want   error
	}{
		"valid":                       {header(key.SignOutcome(committed)), nil},
		"missing":                     {nil, ErrNoOutcome},
		"repeated":                    {header(key.SignOutcome(committed), "x"), ErrBadOutcome},
		"another key":                 {header(Key(strings.Repeat("x", 32)).SignOutcome(committed)), ErrBadOutcome},
		"signed as a ticket":          {header(key.sign("ticket", committed)), ErrBadOutcome},
		"another nonce":               {header(key.SignOutcome(&Outcome{Nonce: "m", Result: Committed})), ErrBadOutcome},
		"result of another operation": {header(key.SignOutcome(&Outcome{Nonce: "n", Result: OK})), ErrBadOutcome},
		"signed error":                {header(key.SignOutcome(&Outcome{Nonce: "n", Result: Failed, Error: ErrMissingTable})), ErrMissingTable},
		"unknown signed error":        {header(key.SignOutcome(&Outcome{Nonce: "n", Result: Failed, Error: "x"})), ErrBadOutcome},
		"unsigned error":              {http.Header{ErrorHeader: {"bad_ticket"}}, ErrBadTicket},
		"unknown unsigned error":      {http.Header{ErrorHeader: {"x"}}, ErrNoOutcome},
	} {
		if o, err := key.ParseOutcome(c.header, ticket); !errors.Is(err, c.want) || (o == nil) == (err == nil) {
			t.Errorf("%s: got %+v, %v; want error %v", name, o, err, c.want)
		}
	}
}

func FuzzParseOutcome(f *testing.F) {
	f.Add(`{"nonce":"n","outcome":"partial","steps":[{"name":"sent\nmail","result":"\u001b"}],"message":"\n","exception":{"class":"A\u0000","file":"a.php","line":1}}`)
	f.Add(`{"nonce":"n","outcome":"committed","steps":[{"name":"a` + strings.Repeat("é", 60) + `"}]}`)
	f.Add(`null`)
	ticket := &Ticket{Operation: Run, Nonce: "n"}
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := key.ParseOutcome(http.Header{OutcomeHeader: {text}}, ticket); err == nil {
			t.Fatal("an unsigned outcome was accepted")
		}
		payload := base64.RawURLEncoding.EncodeToString([]byte(text))
		o, err := key.ParseOutcome(http.Header{OutcomeHeader: {payload + "." + key.signature("outcome", payload)}}, ticket)
		if err != nil {
			return
		}
		shown := string(o.Result) + o.Steps.String() + o.Message + o.Exception.String()
		if len(o.Steps) > maxSteps {
			t.Errorf("got %d steps, want at most %d", len(o.Steps), maxSteps)
		}
		if !utf8.ValidString(shown) {
			t.Errorf("the outcome is not valid UTF-8: %q", shown)
		}
		if strings.ContainsAny(shown, "\x00\n\x1b") {
			t.Errorf("the outcome contains a control character: %q", shown)
		}
	})
}
