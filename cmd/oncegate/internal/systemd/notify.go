package systemd

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"time"
)

// notifyTimeout limits each wait for systemd.
const notifyTimeout = 5 * time.Second

// A notifier is the address at which systemd receives the service's messages. The empty notifier
// stores nothing.
type notifier string

// store adds a socket to the file descriptor store.
func (n notifier) store(socket syscall.Conn) error {
	if n == "" {
		return nil
	}
	return n.sendWith("FDSTORE=1\nFDNAME="+storedName, socket)
}

// emptyStore removes the sockets from the store, and waits until systemd has closed its copies.
func (n notifier) emptyStore() error {
	if err := n.send("FDSTOREREMOVE=1\nFDNAME="+storedName, nil); err != nil {
		return err
	}
	// systemd closes the pipe of a barrier when it has handled all earlier messages.
	handled, barrier, err := os.Pipe()
	if err != nil {
		return err
	}
	defer handled.Close()
	if err := errors.Join(n.sendWith("BARRIER=1", barrier), barrier.Close()); err != nil {
		return err
	}
	if err := handled.SetReadDeadline(time.Now().Add(notifyTimeout)); err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, handled); err != nil {
		return fmt.Errorf("waiting for systemd: %w", err)
	}
	return nil
}

// sendWith sends a message together with a file descriptor.
func (n notifier) sendWith(message string, file syscall.Conn) error {
	// File.Fd would make the socket blocking, and closing its listener would then not end Accept.
	raw, err := file.SyscallConn()
	if err != nil {
		return err
	}
	var sendErr error
	err = raw.Control(func(fd uintptr) { sendErr = n.send(message, syscall.UnixRights(int(fd))) })
	return errors.Join(err, sendErr)
}

func (n notifier) send(message string, rights []byte) error {
	// WriteMsgUnix refuses a datagram socket that is connected, so this one is not.
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{})
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetWriteDeadline(time.Now().Add(notifyTimeout)); err != nil {
		return err
	}
	if _, _, err := conn.WriteMsgUnix([]byte(message), rights, &net.UnixAddr{Net: "unixgram", Name: string(n)}); err != nil {
		return fmt.Errorf("notifying systemd: %w", err)
	}
	return nil
}
