package config

import (
	"cmp"
	"errors"
	"net"
	"net/mail"
	"net/url"
	"strings"
)

// A ChannelKind is a way of sending notifications.
type ChannelKind string

// The kinds of channel.
const (
	ChannelEmail   ChannelKind = "email"
	ChannelSlack   ChannelKind = "Slack"
	ChannelWebhook ChannelKind = "webhook"
)

// A Channel is a destination for notifications.
type Channel struct {
	Kind ChannelKind
	From string   // email only
	To   []string // email only

	url *url.URL
}

// URL returns the channel's URL, which is a secret. For email, it always has a port.
func (c Channel) URL() *url.URL { return c.url }

// String names the channel without revealing its URL. It omits even the host name of a
// webhook, because some services put a secret token in the host name.
func (c Channel) String() string {
	if c.Kind == ChannelEmail {
		return "email through " + c.url.Host
	}
	return string(c.Kind)
}

var (
	errChannelURL = errors.New("must start with smtp://, smtps://, https:// or http://, and special characters in a password must be percent-encoded")
	errEmailURL   = errors.New("must have the form smtp://USER:PASSWORD@HOST:PORT?from=ADDRESS&to=ADDRESS")
)

// ParseChannel parses a value of the notify setting. Errors never contain the value.
func ParseChannel(text string) (Channel, error) {
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Hostname() == "":
		return Channel{}, errChannelURL
	case u.Scheme == "smtp" || u.Scheme == "smtps":
		return parseEmailChannel(u)
	case u.Scheme != "http" && u.Scheme != "https":
		return Channel{}, errChannelURL
	case u.Hostname() == "hooks.slack.com":
		return Channel{Kind: ChannelSlack, url: u}, nil
	}
	return Channel{Kind: ChannelWebhook, url: u}, nil
}

func parseEmailChannel(u *url.URL) (Channel, error) {
	// Escape plus signs, as in ops+alerts@example.com, which ParseQuery would turn into
	// spaces.
	query, queryErr := url.ParseQuery(strings.ReplaceAll(u.RawQuery, "+", "%2B"))
	from, fromErr := mail.ParseAddress(query.Get("from"))
	to, toErr := mail.ParseAddressList(strings.Join(query["to"], ","))
	if cmp.Or(queryErr, fromErr, toErr) != nil || len(query) != 2 || strings.Trim(u.Path, "/") != "" {
		return Channel{}, errEmailURL
	}
	port := "25"
	if u.Scheme == "smtps" || u.Port() == "465" {
		u.Scheme = "smtps"
		port = "465"
	}
	u.Host = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port))
	c := Channel{Kind: ChannelEmail, From: from.String(), url: u}
	for _, address := range to {
		c.To = append(c.To, address.String())
	}
	return c, nil
}
