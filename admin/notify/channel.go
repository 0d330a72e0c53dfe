package notify

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/textproto"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/wneessen/go-mail"

	"oncegate/admin/display"
	"oncegate/config"
)

// sendTimeout is the time allowed for sending one message to one channel.
const sendTimeout = 15 * time.Second

// maxWebhookText limits the characters in a webhook's text. Discord rejects a longer message.
const maxWebhookText = 2000

// Test sends a test message about the named site to the channel at rawURL. Errors never
// contain the URL.
func Test(ctx context.Context, rawURL, site string) error {
	channel, err := config.ParseChannel(rawURL)
	if err != nil {
		return fmt.Errorf("the notification URL %w", err)
	}
	return sendTest(ctx, channel, site)
}

// TestAll sends a test message to each of c's channels, even if one of them fails. Errors never
// contain their URLs.
func TestAll(ctx context.Context, c *config.Config) error {
	if len(c.Notify) == 0 {
		return errors.New("no notification channel is configured; set notify")
	}
	var errs []error
	for _, channel := range c.Notify {
		errs = append(errs, sendTest(ctx, channel, siteName(c)))
	}
	return errors.Join(errs...)
}

func sendTest(ctx context.Context, c config.Channel, site string) error {
	subject := subjectPrefix(site) + "test message"
	text := subject + "\n\noncegate will report problems here.\n"
	return send(ctx, c, &message{Site: site, Subject: subject, Text: text})
}

// channelID returns a short hash of c's URL, which identifies the channel in the notification
// history. The password is left out, so that someone who can read the history cannot use the hash
// to guess it. The hash is too short to reveal a random token elsewhere in the URL.
func channelID(c config.Channel) string {
	sum := sha256.Sum256([]byte(c.URL().Redacted()))
	return hex.EncodeToString(sum[:3])
}

// send sends m to the channel c. Its errors contain neither the channel's URL nor credentials.
func send(ctx context.Context, c config.Channel, m *message) error {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	var err error
	switch c.Kind {
	case config.ChannelEmail:
		err = sendEmail(ctx, c, m)
	case config.ChannelSlack:
		err = post(ctx, c, map[string]string{"text": slackEscaper.Replace(m.Text)})
	case config.ChannelWebhook:
		short := *m
		short.Text = display.Shortened(m.Text, maxWebhookText)
		err = post(ctx, c, short)
	}
	if err != nil {
		return fmt.Errorf("%s: %s", c, describe(errors.Join(ctx.Err(), err)))
	}
	return nil
}

// slackEscaper escapes the characters with which Slack marks links and mentions.
var slackEscaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

// A statusError is an HTTP status other than 2xx.
type statusError int

func (e statusError) Error() string { return "the server returned status " + strconv.Itoa(int(e)) }

// httpClient follows no redirects, because they can turn the POST into an empty GET.
var httpClient = &http.Client{
	Transport:     &http.Transport{DisableKeepAlives: true, Proxy: http.ProxyFromEnvironment, MaxResponseHeaderBytes: 64 << 10},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

func post(ctx context.Context, c config.Channel, document any) error {
	body, err := json.Marshal(document)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.URL().String(), bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "oncegate")
	resp, err := httpClient.Do(req)
	if err != nil {
		return err
	}
	resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		return statusError(resp.StatusCode)
	}
	return nil
}

func sendEmail(ctx context.Context, c config.Channel, m *message) error {
	email := mail.NewMsg()
	if err := errors.Join(email.From(c.From), email.To(c.To...)); err != nil {
		return err
	}
	email.Subject(m.Subject)
	email.SetBodyString(mail.TypeTextPlain, m.Text)
	client, err := mail.NewClient(c.URL().Hostname(), smtpOptions(ctx, c)...)
	if err != nil {
		return err
	}
	err = client.DialAndSendWithContext(ctx, email)
	if email.IsDelivered() {
		return nil // some servers then reject RSET, or close the connection before QUIT
	}
	return err
}

// smtpOptions returns the SMTP client options for the email channel c. If c has a login, the
// options require TLS, unless the mail server is on this host. The connection is closed when
// ctx ends.
func smtpOptions(ctx context.Context, c config.Channel) []mail.Option {
	u := c.URL()
	dial := (&net.Dialer{}).DialContext
	startTLS := mail.TLSOpportunistic
	// Prefer the methods that send the password itself, because some servers offer others that they
	// cannot verify. If a server has neither, the library tries SCRAM, NTLM and CRAM-MD5.
	methods := []mail.SMTPAuthType{mail.SMTPAuthPlain, mail.SMTPAuthLogin}
	address, _ := netip.ParseAddr(u.Hostname()) // for a host name, parsing fails and IsLoopback returns false
	switch {
	case u.Scheme == "smtps":
		dial, startTLS = (&tls.Dialer{}).DialContext, mail.NoTLS
	case address.IsLoopback() || u.Hostname() == "localhost":
		// Skip STARTTLS, because a mail server's certificate is rarely valid for localhost.
		startTLS = mail.NoTLS
		methods = []mail.SMTPAuthType{mail.SMTPAuthPlainNoEnc, mail.SMTPAuthLoginNoEnc}
	case u.User != nil:
		startTLS = mail.TLSMandatory
	}
	options := []mail.Option{
		mail.WithTLSPolicy(startTLS), mail.WithTimeout(sendTimeout), mail.WithoutNoop(),
		mail.WithDialContextFunc(func(context.Context, string, string) (net.Conn, error) {
			conn, err := dial(ctx, "tcp", u.Host)
			if err == nil {
				context.AfterFunc(ctx, func() { conn.Close() })
			}
			return conn, err
		}),
	}
	if u.User != nil {
		password, _ := u.User.Password()
		options = append(options, mail.WithOpportunisticSMTPAuth(methods...), mail.WithUsername(u.User.Username()), mail.WithPassword(password))
	}
	return options
}

// describe explains why sending failed. It does not use the error's own text, which may
// contain the channel's URL or a response that repeats a credential.
func describe(err error) string {
	var (
		status      statusError
		reply       *textproto.Error
		rejection   *mail.SendError
		name        *net.DNSError
		certificate *tls.CertificateVerificationError
		system      *os.SyscallError
	)
	switch {
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return "the server did not respond in time"
	case errors.As(err, &status):
		return status.Error()
	case errors.As(err, &reply):
		return fmt.Sprintf("the server rejected the connection or the login with SMTP code %d", reply.Code)
	case errors.As(err, &rejection) && rejection.ErrorCode() != 0:
		return fmt.Sprintf("the server rejected the message with SMTP code %d", rejection.ErrorCode())
	case errors.As(err, &name):
		return "the host name could not be resolved"
	case errors.As(err, &certificate):
		return "the server's TLS certificate is not valid"
	case errors.As(err, &system):
		return system.Err.Error()
	}
	return "the server may have closed the connection, or may not support the required TLS or login method"
}
