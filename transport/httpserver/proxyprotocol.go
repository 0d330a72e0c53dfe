package httpserver

import (
	"net"
	"net/netip"
	"slices"

	"github.com/pires/go-proxyproto"
)

// WithProxyProtocol reads from the connections of trusted proxies, before anything
// else, whose connection each is (PROXY protocol, version 1 or 2), and takes none
// of theirs without it. Others' connections are their own: what they say there is no
// HTTP.
func WithProxyProtocol(l net.Listener, trusted func() []netip.Prefix) net.Listener {
	return &proxiedListener{&proxyproto.Listener{
		Listener:          l,
		ReadHeaderTimeout: headTimeout,
		ConnPolicy: func(o proxyproto.ConnPolicyOptions) (proxyproto.Policy, error) {
			if isTrusted(trusted(), o.Upstream) {
				return proxyproto.REQUIRE, nil
			}
			return proxyproto.SKIP, nil
		},
	}}
}

func isTrusted(trusted []netip.Prefix, a net.Addr) bool {
	at, err := netip.ParseAddrPort(a.String())
	return err == nil && slices.ContainsFunc(trusted, func(p netip.Prefix) bool { return p.Contains(at.Addr().Unmap()) })
}

type proxiedListener struct{ net.Listener }

// Accept implements net.Listener.
func (p *proxiedListener) Accept() (net.Conn, error) {
	c, err := p.Listener.Accept()
	if reported, ok := c.(*proxyproto.Conn); ok {
		c = proxiedConn{reported}
	}
	return c, err
}

// A proxiedConn is a connection that a proxy tells of.
type proxiedConn struct{ *proxyproto.Conn }

// SetLinger is net.TCPConn's.
func (c proxiedConn) SetLinger(sec int) error {
	if tcp, ok := c.TCPConn(); ok {
		return tcp.SetLinger(sec)
	}
	return net.ErrClosed
}

// CloseWrite is net.TCPConn's.
func (c proxiedConn) CloseWrite() error {
	if tcp, ok := c.TCPConn(); ok {
		return tcp.CloseWrite()
	}
	return net.ErrClosed
}
