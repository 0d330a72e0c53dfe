package testenv

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"
)

// A RabbitMQServer is a running RabbitMQ node with a temporary data directory.
type RabbitMQServer struct {
	*Process
	// URL is an amqp:// URL with the guest user's credentials.
	URL string
}

// RabbitMQ starts a node for one test, with further lines for its rabbitmq.conf. It uses the
// rabbitmq-server that TESTENV_RABBITMQ names, or else Debian's.
func RabbitMQ(t testing.TB, settings string) *RabbitMQServer {
	t.Helper()
	// Avoid Debian's rabbitmq-server wrapper, which starts the system-wide node.
	server, err := program(cmp.Or(os.Getenv("TESTENV_RABBITMQ"), "/usr/lib/rabbitmq/bin/rabbitmq-server"), "rabbitmq-server", "rabbitmq-server")
	if err != nil {
		t.Fatalf("testenv: %v", err)
	}
	// Start the port mapper here. Otherwise Erlang starts one that outlives the test.
	mapper := strconv.Itoa(Port(t))
	Run(t, Command{
		Name: "epmd", Path: "epmd", Args: []string{"-address", "127.0.0.1", "-port", mapper}, Unprivileged: true,
		Ready: func() error { return pingWith("127.0.0.1:"+mapper, "\x00\x01n") },
	})
	addr := fmt.Sprint("127.0.0.1:", Port(t))
	distribution := Port(t)
	return forTest(t, func(dir string) (*RabbitMQServer, error) {
		env := []string{
			"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "LANG=C.UTF-8", "ERL_EPMD_PORT=" + mapper, "ERL_EPMD_ADDRESS=127.0.0.1",
			"RUNNING_UNDER_SYSTEMD=true", // makes the startup script exec the server
			"RABBITMQ_NODENAME=test@localhost", fmt.Sprint("RABBITMQ_DIST_PORT=", distribution), "RABBITMQ_CONF_ENV_FILE=" + dir + "/none",
			"RABBITMQ_CONFIG_FILE=" + dir + "/rabbitmq.conf", "RABBITMQ_ENABLED_PLUGINS_FILE=" + dir + "/plugins",
			"RABBITMQ_MNESIA_BASE=" + dir + "/data", "RABBITMQ_LOG_BASE=" + dir, "RABBITMQ_LOGS=-",
			"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=+S 1:1 +stbt u +sbwt none +sbwtdcpu none +sbwtdio none -kernel inet_dist_use_interface {127,0,0,1}",
		}
		return &RabbitMQServer{URL: "amqp://guest:guest@" + addr + "/", Process: NewProcess(Command{
			Name: "rabbitmq", Path: server, Dir: dir, Env: env, Unprivileged: true, StopSignal: syscall.SIGKILL, StartTimeout: 5 * time.Minute,
			OwnSession: true, // the node starts on one thread, which takes minutes on a busy machine
			Ready:      func() error { return pingWith(addr, "AMQP\x00\x00\x09\x01") },
		})}, os.WriteFile(dir+"/rabbitmq.conf", []byte("listeners.tcp.1 = "+addr+"\nlog.console.level = error\n"+settings), 0o644)
	})
}

// Control runs rabbitmqctl on the node.
func (s *RabbitMQServer) Control(t testing.TB, args ...string) {
	t.Helper()
	c := s.command
	c.Name = "rabbitmqctl"
	c.Path = filepath.Join(filepath.Dir(c.Path), "rabbitmqctl")
	c.Args = args
	c.Ready = nil
	if status := Run(t, c).Wait(t, c.StartTimeout); status != 0 {
		t.Fatalf("testenv: rabbitmqctl exited with status %d", status)
	}
}

// pingWith sends greeting to addr and waits for any reply.
func pingWith(addr, greeting string) error {
	conn, err := net.DialTimeout("tcp", addr, time.Second)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(2 * time.Second)); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, greeting); err != nil {
		return err
	}
	_, err = conn.Read(make([]byte, 1))
	return err
}
