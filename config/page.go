package config

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"
	"time"
)

// compilePage reads what the operators' page and receipts need.
func (l *loader) compilePage(c *Config) {
	var ok bool
	if c.AdminURL, ok = ParseOrigin(value(l.top.AdminURL)); !ok && l.top.AdminURL != nil {
		l.fault("admin_url", "must be the page's address without a path: https://oncegate.corp.example")
	}
	c.AdminSession = value(l.top.AdminSession)
	between(l, "admin_session", l.top.AdminSession, time.Second, 30*day)
	if l.top.ReceiptKey != nil {
		c.ReceiptKey = l.receiptKey(*l.top.ReceiptKey)
	}
}

func (l *loader) receiptKey(text string) ed25519.PrivateKey {
	if strings.HasPrefix(text, "/") {
		text = "file:" + text
	}
	text = l.secret("receipt_key", text)
	if text == "" {
		return nil // which has its fault
	}
	if block, _ := pem.Decode([]byte(text)); block != nil {
		parsed, err := x509.ParsePKCS8PrivateKey(block.Bytes)
		if key, ok := parsed.(ed25519.PrivateKey); err == nil && ok {
			return key
		}
	}
	l.fault("receipt_key", "must be file:/path of an Ed25519 private key in PEM; `openssl genpkey -algorithm ed25519` makes one")
	return nil
}

func (l *loader) dashboardURL(r *Route, text *string) string {
	switch {
	case text == nil && r.Provider == "stripe":
		return "https://dashboard.stripe.com/events/{key}"
	case text == nil:
		return ""
	}
	rest, secure := strings.CutPrefix(*text, "https://")
	// A sender chooses keys and tags, and must not choose where a link leads.
	if host, _, _ := strings.Cut(rest, "/"); !secure || host == "" || strings.Contains(host, "{") {
		l.fault("routes."+r.Name+".dashboard_url", "must be an https URL with a fixed host, as in https://pay.example/events/{key}")
	}
	return *text
}

// WithRoutesOff returns the configuration as if the named routes said mode: off.
func (c *Config) WithRoutesOff(names []string) *Config {
	switched := *c
	switched.Routes = slices.Clone(c.Routes)
	for i, r := range c.Routes {
		if slices.Contains(names, r.Name) {
			off := *r
			off.Mode, off.WhenVerified, off.Inbox.On = ModeOff, false, false
			switched.Routes[i] = &off
		}
	}
	return &switched
}
