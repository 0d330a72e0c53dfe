package claimsapi

import (
	"context"
	"crypto/sha256"
	"net"
	"net/http"
	"strings"
	"sync"

	"oncegate/claims"
	"oncegate/config"
)

// A peer is a client's connection.
type peer struct {
	net.Conn
	local   bool // it came by the Unix socket
	uid     uint32
	hasUID  bool
	release func() // gives its place back
}

func (p *peer) Close() error {
	p.release()
	return p.Conn.Close()
}

// A peerListener accepts a bounded number of peers. One more is turned away, and none is
// closed to make room: the one that is idle longest may be the longest job's.
type peerListener struct {
	net.Listener
	places chan struct{}
}

func newPeerListener(l net.Listener, limit int) *peerListener {
	return &peerListener{l, make(chan struct{}, limit)}
}

func (l *peerListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		select {
		case l.places <- struct{}{}:
		default:
			conn.Close()
			continue
		}
		p := &peer{Conn: conn, release: sync.OnceFunc(func() { <-l.places })}
		if unix, ok := conn.(*net.UnixConn); ok {
			p.local = true
			p.uid, p.hasUID = peerUser(unix)
		}
		return p, nil
	}
}

type peerKey struct{}

func withPeer(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, peerKey{}, conn)
}

// grant returns the scopes that a caller may use; nil for a stranger. Where the
// configuration names nobody, the socket's permissions alone decide.
func (t *table) grant(p *peer, authorization string) config.Grant {
	switch scheme, token, _ := strings.Cut(authorization, " "); {
	case strings.EqualFold(scheme, "Bearer"):
		return t.tokens[sha256.Sum256([]byte(token))] // by digest, so that time tells nothing
	case p.local && len(t.tokens)+len(t.Claims.Users) == 0:
		return config.Grant{"*"}
	case p.hasUID:
		return t.Claims.Users[p.uid]
	}
	return nil
}

// admit serves those who may use any scope. A stranger keeps no connection, whatever it asks.
func (s *Server) admit(w http.ResponseWriter, r *http.Request) {
	c := &call{request: r, table: s.table.Load(), peer: r.Context().Value(peerKey{}).(*peer)}
	c.grant = c.table.grant(c.peer, r.Header.Get("Authorization"))
	switch serve := s.operations[r.Method+" "+r.URL.Path]; {
	case c.grant == nil:
		w.Header().Set("Connection", "close")
		w.Header().Set("WWW-Authenticate", "Bearer")
		respond(w, http.StatusUnauthorized, claims.Reply{
			Result: claims.Forbidden, Error: "send a token of claims_tokens, or come by the socket as a user of claims_users",
		})
	case serve == nil:
		respond(w, http.StatusNotFound, invalid("there is no such call; GET /v1/openapi.json lists them"))
	default:
		serve(w, c)
	}
}

// scope returns a scope that the caller may use; nil for any other.
func (c *call) scope(name string) *config.Scope {
	if !c.grant.Allows(name) {
		return nil
	}
	return c.table.scopes[name]
}

func forbiddenScope() claims.Reply {
	return claims.Reply{Result: claims.Forbidden, Error: "the scope is not under `scopes` in oncegate's configuration, or not this client's"}
}
