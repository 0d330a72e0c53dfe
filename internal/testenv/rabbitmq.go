package testenv

import (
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

// A RabbitMQServer is a running RabbitMQ node, with its data in a folder of its own.
type RabbitMQServer struct {
	*Process
	// URL logs in as guest.
	URL string
}

// RabbitMQ starts a node for one test, with further lines for its rabbitmq.conf.
func RabbitMQ(t testing.TB, settings string) *RabbitMQServer {
	t.Helper()
	// Debian's command of this name is a wrapper that runs the machine's own node.
	server, err := program("/usr/lib/rabbitmq/bin/rabbitmq-server", "rabbitmq-server", "rabbitmq-server")
	if err != nil {
		t.Fatalf("testenv: %v", err)
	}
	// Else Erlang would leave one of its own running.
	mapper := strconv.Itoa(Port(t))
	Run(t, Command{
		Name: "epmd", Path: "epmd", Args: []string{"-address", "127.0.0.1", "-port", mapper}, Unprivileged: true,
		Ready: func() error { return answers("127.0.0.1:"+mapper, "\x00\x01n") },
	})
	addr := fmt.Sprint("127.0.0.1:", Port(t))
	// It tries this port on all addresses, where a reserved one is taken. These lie between the
	// reserved ones and the kernel's own.
	distribution := 32000 + Port(t)%768
	return forTest(t, func(dir string) (*RabbitMQServer, error) {
		env := []string{
			"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "LANG=C.UTF-8", "ERL_EPMD_PORT=" + mapper, "ERL_EPMD_ADDRESS=127.0.0.1",
			"RUNNING_UNDER_SYSTEMD=true", // so that no shell stands before it
			"RABBITMQ_NODENAME=test@localhost", fmt.Sprint("RABBITMQ_DIST_PORT=", distribution), "RABBITMQ_CONF_ENV_FILE=" + dir + "/none",
			"RABBITMQ_CONFIG_FILE=" + dir + "/rabbitmq.conf", "RABBITMQ_ENABLED_PLUGINS_FILE=" + dir + "/plugins",
			"RABBITMQ_MNESIA_BASE=" + dir + "/data", "RABBITMQ_LOG_BASE=" + dir, "RABBITMQ_LOGS=-",
			"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=+S 1:1 +stbt u +sbwt none +sbwtdcpu none +sbwtdio none -kernel inet_dist_use_interface {127,0,0,1}",
		}
		return &RabbitMQServer{URL: "amqp://guest:guest@" + addr + "/", Process: NewProcess(Command{
			Name: "rabbitmq", Path: server, Dir: dir, Env: env, Unprivileged: true, StopSignal: syscall.SIGKILL, StartTimeout: 5 * time.Minute,
			Ready: func() error { return answers(addr, "AMQP\x00\x00\x09\x01") },
		})}, os.WriteFile(dir+"/rabbitmq.conf", []byte("listeners.tcp.1 = "+addr+"\nlog.console.level = error\n"+settings), 0o644)
	})
}

// Control runs rabbitmqctl on the node.
func (s *RabbitMQServer) Control(t testing.TB, args ...string) {
	t.Helper()
	c := s.command
	c.Name, c.Path, c.Args, c.Ready = "rabbitmqctl", filepath.Join(filepath.Dir(c.Path), "rabbitmqctl"), args, nil
	if status := Run(t, c).Wait(t, c.StartTimeout); status != 0 {
		t.Fatalf("testenv: rabbitmqctl ended with %d", status)
	}
}

// answers wants any answer to a greeting.
func answers(addr, greeting string) error {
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
