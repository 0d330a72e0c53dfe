package storetest

import (
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
)

// A Proxy is a TCP proxy between a driver and its server that can drop or delay replies. The
// server still executes every request.
type Proxy struct {
	// Addr is the proxy's listening address.
	Addr string

	server   atomic.Pointer[string]
	watch    atomic.Pointer[func(request []byte)]
	listener net.Listener
	lose     atomic.Int32
	lost     atomic.Int32
	running  sync.WaitGroup

	mu      sync.Mutex // guards the fields below
	conns   map[net.Conn]bool
	silent  []net.Conn    // connections whose replies are discarded
	holding bool          // new replies are delayed
	held    int           // number of connections with a delayed reply
	release chan struct{} // closed to deliver the delayed replies
}

// NewProxy starts a proxy to the server at addr. It ends with the test.
func NewProxy(t testing.TB, addr string) *Proxy {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &Proxy{Addr: l.Addr().String(), listener: l, conns: map[net.Conn]bool{}}
	p.PointAt(addr)
	p.Watch(func([]byte) {})
	p.running.Go(p.accept)
	t.Cleanup(p.close)
	return p
}

// PointAt sends new connections to addr. Open connections keep their server, as after a change in DNS.
func (p *Proxy) PointAt(addr string) { p.server.Store(&addr) }

// Watch calls f with the data that clients send, before the server receives it. Calls for different
// connections are concurrent, and f must not keep the data.
func (p *Proxy) Watch(f func(request []byte)) { p.watch.Store(&f) }

// sockets returns both ends of each open connection.
func (p *Proxy) sockets() []net.Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Keys(p.conns))
}

// Lose drops the next n replies and closes their connections.
func (p *Proxy) Lose(n int) { p.lose.Add(int32(n)) }

// Lost returns the number of dropped replies.
func (p *Proxy) Lost() int { return int(p.lost.Load()) }

// Silence discards all further replies on the open connections, without closing them. New
// connections work.
func (p *Proxy) Silence() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.silent = slices.Collect(maps.Keys(p.conns))
}

func (p *Proxy) isSilent(c net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Contains(p.silent, c)
}

// Hold starts delaying all replies.
func (p *Proxy) Hold() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.holding = true
	p.release = make(chan struct{})
}

// Held returns the number of connections with a delayed reply.
func (p *Proxy) Held() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.held
}

// Pass stops delaying new replies. Replies that are already delayed wait for Release.
func (p *Proxy) Pass() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.holding = false
}

// Release delivers all delayed replies and stops delaying new ones.
func (p *Proxy) Release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.holding = false
	p.held = 0
	if p.release != nil {
		close(p.release)
		p.release = nil
	}
}

// wait blocks until Release if replies are being delayed.
func (p *Proxy) wait() {
	p.mu.Lock()
	release := p.release
	if p.holding {
		p.held++
	} else {
		release = nil
	}
	p.mu.Unlock()
	if release != nil {
		<-release
	}
}

func (p *Proxy) accept() {
	for {
		client, err := p.listener.Accept()
		if err != nil {
			return
		}
		server, err := net.Dial("tcp", *p.server.Load())
		if err != nil {
			client.Close()
			continue
		}
		p.keep(client, server)
		p.running.Go(func() {
			defer p.drop(client, server)
			p.forward(client, server)
		})
		p.running.Go(func() {
			defer p.drop(client, server)
			p.reply(client, server)
		})
	}
}

// forward copies the client's data to the server until either end closes.
func (p *Proxy) forward(client, server net.Conn) {
	buffer := make([]byte, 64<<10)
	for {
		n, err := client.Read(buffer)
		if err != nil {
			return
		}
		watch := *p.watch.Load()
		watch(buffer[:n])
		if _, err := server.Write(buffer[:n]); err != nil {
			return
		}
	}
}

// reply copies the server's data to the client until a reply must be dropped.
func (p *Proxy) reply(client, server net.Conn) {
	buffer := make([]byte, 64<<10)
	for {
		n, err := server.Read(buffer)
		if err != nil {
			return
		}
		if left := p.lose.Load(); left > 0 && p.lose.CompareAndSwap(left, left-1) {
			p.lost.Add(1)
			return
		}
		if p.isSilent(client) {
			continue
		}
		p.wait()
		if _, err := client.Write(buffer[:n]); err != nil {
			return
		}
	}
}

func (p *Proxy) keep(conns ...net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range conns {
		p.conns[c] = true
	}
}

func (p *Proxy) drop(conns ...net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range conns {
		c.Close()
		delete(p.conns, c)
	}
}

func (p *Proxy) close() {
	p.listener.Close()
	p.Release()
	p.mu.Lock()
	for c := range p.conns {
		c.Close()
	}
	p.mu.Unlock()
	p.running.Wait()
}
