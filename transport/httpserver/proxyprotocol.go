package httpserver

import (
	"net"
	"net/netip"
	"slices"

	"github.com/pires/go-proxyproto"
)

// WithProxyProtocol wraps l so that connections from trusted proxies must start with a PROXY
// protocol header (version 1 or 2). If any other peer sends such a header, it is treated as
// invalid HTTP.
func WithProxyProtocol(l net.Listener, trusted func() []netip.Prefix) net.Listener {
	return &proxiedListener{&proxyproto.Listener{
		Listener:          l,
		ReadHeaderTimeout: headerTimeout,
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

// A proxiedConn is a connection that starts with a PROXY protocol header.
type proxiedConn struct{ *proxyproto.Conn }

// SetLinger calls [net.TCPConn.SetLinger].
func (c proxiedConn) SetLinger(sec int) error {
	if tcp, ok := c.TCPConn(); ok {
		return tcp.SetLinger(sec)
	}
	return net.ErrClosed
}

// CloseWrite calls [net.TCPConn.CloseWrite].
func (c proxiedConn) CloseWrite() error {
	if tcp, ok := c.TCPConn(); ok {
		return tcp.CloseWrite()
	}
	return net.ErrClosed
}
