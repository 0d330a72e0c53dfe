package queue

import (
	"bytes"
	"io"
	"net"
	"net/url"
	"strings"
	"testing"

	"oncegate/internal/testenv"
)

// tap starts a TCP proxy to server and returns its address. If drop returns true for a
// client's data, the proxy discards it and closes the connection.
func tap(t *testing.T, server string, drop func(sent []byte) bool) string {
	l := testenv.Listen(t, "127.0.0.1:0")
	t.Cleanup(func() { l.Close() })
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go relay(client, server, drop)
		}
	}()
	return l.Addr().String()
}

func relay(client net.Conn, address string, drop func([]byte) bool) {
	defer client.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer server.Close()
	go io.Copy(client, server)
	buf := make([]byte, 64<<10)
	for n, err := client.Read(buf); err == nil && !drop(buf[:n]); n, err = client.Read(buf) {
		server.Write(buf[:n])
	}
}

// tapSource rewrites the queue YAML in source to connect to the broker through a TCP proxy.
// When the client sends data that contains ack, the proxy calls drop, and discards the data
// if drop returns true.
func tapSource(t *testing.T, source, brokerURL, ack string, drop func() bool) string {
	u, err := url.Parse(brokerURL)
	check(t, err)
	return strings.ReplaceAll(source, u.Host, tap(t, u.Host, func(sent []byte) bool { return bytes.Contains(sent, []byte(ack)) && drop() }))
}

func (q *sqsQueue) tapAcks(t *testing.T, drop func() bool) string {
	q.set("RedrivePolicy", q.redrivePolicy(5)) // the killed consumer's last poll may also receive the message
	return tapSource(t, q.source(), q.endpoint, "AmazonSQS.DeleteMessage", drop)
}

func (q *amqpQueue) tapAcks(t *testing.T, drop func() bool) string {
	const basicAck = "\x00\x00\x00\x0d\x00\x3c\x00\x50" // the frame's size, class and method
	return tapSource(t, q.source(), q.URL, basicAck, drop)
}
