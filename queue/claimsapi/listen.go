package claimsapi

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// Listen listens on unix:/path or host:port. If systemd has passed a socket for the path,
// Listen uses it. Otherwise it creates the socket with mode 0660.
func Listen(address string) (net.Listener, error) {
	path, unix := strings.CutPrefix(address, "unix:")
	if !unix {
		return net.Listen("tcp", address)
	}
	if l := activated(path); l != nil {
		return l, nil
	}
	l, err := listenUnix(path)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) {
		err = fmt.Errorf("%w; if you installed the Linux package, run: systemctl enable --now oncegate.socket", err)
	}
	return l, err
}

func listenUnix(path string) (net.Listener, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	if abandoned(path) {
		if err := os.Remove(path); err != nil {
			return nil, err
		}
	}
	l, err := net.Listen("unix", path)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, 0o660); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// abandoned reports whether path is a stale socket that no process is listening on.
func abandoned(path string) bool {
	if info, err := os.Lstat(path); err != nil || info.Mode().Type() != fs.ModeSocket {
		return false
	}
	conn, err := net.Dial("unix", path)
	if err == nil {
		conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// activated returns the socket that systemd has passed for a path, or nil; see
// sd_listen_fds(3).
func activated(path string) net.Listener {
	const first = 3
	n, err := strconv.Atoi(os.Getenv("LISTEN_FDS"))
	if err != nil || os.Getenv("LISTEN_PID") != strconv.Itoa(os.Getpid()) {
		return nil
	}
	for fd := first; fd < first+n; fd++ {
		if boundTo(fd) != path {
			continue
		}
		file := os.NewFile(uintptr(fd), path)
		l, err := net.FileListener(file)
		file.Close()
		if err == nil {
			return l
		}
	}
	return nil
}
