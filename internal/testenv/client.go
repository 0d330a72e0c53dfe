package testenv

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"
)

// A Client is a raw connection to an HTTP server, for tests that control the exact bytes of
// a request.
type Client struct {
	net.Conn
	Reader *bufio.Reader
}

// Dial connects to a server. The connection has a one-minute deadline and is closed when the
// test ends.
func Dial(t testing.TB, address string) *Client {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	return &Client{conn, bufio.NewReader(conn)}
}

// Get sends a GET request. It ignores write errors, because reading the response will then
// fail.
func (c *Client) Get(path string) { fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: h\r\n\r\n", path) }

// ReadResponse reads the next response and its complete body.
func (c *Client) ReadResponse(t testing.TB) (http.Response, string) {
	t.Helper()
	response, err := http.ReadResponse(c.Reader, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return *response, string(body)
}

// WantClosed fails the test unless the server closes the connection without sending more
// data.
func (c *Client) WantClosed(t testing.TB) {
	t.Helper()
	if _, err := c.Reader.ReadByte(); !errors.Is(err, io.EOF) {
		t.Errorf("the connection is not closed: %v", err)
	}
}
