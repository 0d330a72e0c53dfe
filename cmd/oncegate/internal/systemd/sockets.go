// Package systemd keeps listening sockets open while the service restarts, so that new
// connections wait instead of being refused.
//
// The sockets are in systemd's file descriptor store, which survives a restart or a crash, but
// not a stop. A process takes them out of the store with [Inherit], and puts them back with
// [Sockets.Keep] when it is serving. If it crashes in between, the sockets close with it, so no
// connection waits for a service that cannot start. For a start that fails before the program
// runs, see ExecStopPost in deploy/linux/oncegate.service.
//
// The package uses only features of systemd 249; see sd_notify(3) and sd_listen_fds(3). It does
// nothing in a process that systemd did not start.
package systemd

import (
	"errors"
	"net"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/activation"
)

// storedName is the name of every socket in the store. oncegate.service uses it too.
const storedName = "listener"

// Sockets are the listening sockets that systemd has passed to this process, from its store or
// from a socket unit. The zero value has none, and stores nothing. Sockets are not safe for
// concurrent use.
type Sockets struct {
	systemd notifier
	passed  []socket
}

type socket struct {
	file    *os.File
	address net.Addr
}

func (s socket) wasStored() bool { return s.file.Name() == storedName }

// Inherit returns the sockets that systemd has passed. Only the first call in a process finds
// any. The caller must close them, even if there is an error.
func Inherit() (*Sockets, error) {
	s := &Sockets{systemd: notifier(os.Getenv("NOTIFY_SOCKET"))}
	for _, file := range activation.Files(true) {
		l, err := net.FileListener(file)
		if err != nil {
			file.Close() // not a listening socket
			continue
		}
		s.passed = append(s.passed, socket{file, l.Addr()})
		l.Close()
	}
	if !slices.ContainsFunc(s.passed, socket.wasStored) {
		return s, nil
	}
	return s, s.systemd.emptyStore()
}

// Listener returns a new listener on the inherited socket that has the address, or nil if there
// is none. network is "tcp" or "unix".
func (s *Sockets) Listener(network, address string) (net.Listener, error) {
	for _, passed := range s.passed {
		if passed.listensOn(network, address) {
			return net.FileListener(passed.file)
		}
	}
	return nil, nil
}

// listensOn reports whether net.Listen would choose the socket's address.
func (s socket) listensOn(network, address string) bool {
	bound, isTCP := s.address.(*net.TCPAddr)
	if !isTCP || network != "tcp" {
		return s.address.Network() == network && s.address.String() == address
	}
	wanted, err := net.ResolveTCPAddr(network, address)
	if err != nil || wanted.Port != bound.Port {
		return false
	}
	if wanted.IP == nil || wanted.IP.IsUnspecified() {
		return bound.IP.IsUnspecified() // Go listens on [::] even for 0.0.0.0
	}
	return wanted.IP.Equal(bound.IP)
}

// CloseStoredExcept closes the sockets from the store that have none of the TCP addresses.
// Their ports are free when it returns.
func (s *Sockets) CloseStoredExcept(addresses ...string) {
	s.passed = slices.DeleteFunc(s.passed, func(passed socket) bool {
		wanted := slices.ContainsFunc(addresses, func(address string) bool { return passed.listensOn("tcp", address) })
		if wanted || !passed.wasStored() {
			return false
		}
		passed.file.Close()
		return true
	})
}

// Keep ends a successful start. It puts the listeners' sockets into the store, and closes s.
// Listeners without a socket are ignored.
func (s *Sockets) Keep(listeners ...net.Listener) (err error) {
	for _, l := range listeners {
		if socket, ok := l.(syscall.Conn); ok {
			err = errors.Join(err, s.systemd.store(socket))
		}
	}
	return errors.Join(err, s.closeFiles())
}

// Kept reports whether systemd runs this process, so that the sockets may outlive it.
func (s *Sockets) Kept() bool { return s.systemd != "" }

// Close ends a failed start, and does nothing after Keep. It rejects the waiting connections,
// because the next start may fail too. It then puts the sockets back into the store. Otherwise
// another user could get their ports by making one start fail, for example by taking the health port.
func (s *Sockets) Close() (err error) {
	for _, passed := range s.passed {
		if passed.wasStored() {
			err = errors.Join(err, passed.rejectWaiting(), s.systemd.store(passed.file))
		}
	}
	return errors.Join(err, s.closeFiles())
}

func (s *Sockets) closeFiles() (err error) {
	for _, passed := range s.passed {
		err = errors.Join(err, passed.file.Close())
	}
	s.passed = nil
	return err
}

// rejectTime is how long a failed start accepts and closes connections.
const rejectTime = 100 * time.Millisecond

func (s socket) rejectWaiting() error {
	l, err := net.FileListener(s.file)
	if err != nil {
		return err
	}
	time.AfterFunc(rejectTime, func() { l.Close() })
	for {
		conn, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return err
		}
		conn.Close()
	}
}
