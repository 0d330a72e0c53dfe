package testenv

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A PHPFPMServer is a running PHP-FPM with one pool.
type PHPFPMServer struct {
	*Process
	// Socket is the path of the FastCGI Unix socket.
	Socket string
}

// A Pool configures a PHP-FPM pool.
type Pool struct {
	// Children is the fixed number of workers, which limits concurrent requests.
	Children int
	// Env is the app's complete environment.
	Env map[string]string
	// Directives are further lines for the pool's section, such as
	// "request_terminate_timeout = 5s".
	Directives []string
	// Global are further lines for the global section, such as
	// "process_control_timeout = 10s".
	Global []string
	// INI are php.ini settings, such as "memory_limit=64M".
	INI []string
}

// PHPFPM starts PHP-FPM for one test.
func PHPFPM(t testing.TB, pool Pool) *PHPFPMServer {
	t.Helper()
	return forTest(t, func(dir string) (*PHPFPMServer, error) { return newPHPFPM(dir, pool) })
}

func newPHPFPM(dir string, pool Pool) (*PHPFPMServer, error) {
	path, err := fpmProgram()
	if err != nil {
		return nil, err
	}
	s := &PHPFPMServer{Socket: dir + "/fpm.sock"}
	conf := []string{
		"[global]",
		"daemonize = no",
		"error_log = " + dir + "/fpm.log",
		strings.Join(pool.Global, "\n"),
		"[www]",
		"listen = " + s.Socket,
		"listen.mode = 0666",
		"pm = static",
		fmt.Sprintf("pm.max_children = %d", pool.Children),
		"catch_workers_output = yes",
		"php_admin_flag[log_errors] = on",
		"php_admin_value[error_log] = /dev/stderr",
	}
	for name, value := range pool.Env {
		conf = append(conf, fmt.Sprintf("env[%s] = %q", name, value))
	}
	conf = append(conf, pool.Directives...)
	file := dir + "/fpm.conf"
	if err := os.WriteFile(file, []byte(strings.Join(conf, "\n")+"\n"), 0o644); err != nil {
		return nil, err
	}
	args := []string{"--nodaemonize", "--force-stderr", "--fpm-config", file}
	for _, setting := range pool.INI {
		args = append(args, "-d", setting)
	}
	s.Process = NewProcess(Command{
		Name: "php-fpm", Path: path, Args: args, Dir: dir, Unprivileged: true,
		// If the test binary dies, send SIGTERM so that PHP-FPM stops its workers. The
		// default, SIGKILL, would leave them running.
		DeathSignal: syscall.SIGTERM,
		Ready:       func() error { return pingFastCGI(s.Socket) },
	})
	return s, nil
}

// fpmProgram finds PHP-FPM, whose name carries PHP's version on Debian.
func fpmProgram() (string, error) {
	versions, err := filepath.Glob("/usr/sbin/php-fpm*")
	if err != nil {
		return "", err
	}
	slices.Sort(versions)
	slices.Reverse(versions)
	return program("php-fpm", "php-fpm", versions...)
}

// pingFastCGI sends FCGI_GET_VALUES and checks the reply (FastCGI specification, section
// 4.1).
func pingFastCGI(socket string) error {
	const version, getValues, getValuesResult = 1, 9, 10
	conn, err := net.DialTimeout("unix", socket, time.Second)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(2 * time.Second)); err != nil {
		return err
	}
	if _, err := conn.Write([]byte{version, getValues, 0, 0, 0, 0, 0, 0}); err != nil {
		return err
	}
	var header [8]byte
	if _, err := io.ReadFull(conn, header[:]); err != nil {
		return err
	}
	if header[0] != version || header[1] != getValuesResult {
		return fmt.Errorf("unexpected record type %d in reply to FCGI_GET_VALUES", header[1])
	}
	return nil
}
