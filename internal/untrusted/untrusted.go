// Package untrusted lets root safely read the files and run the code of an app that may be
// compromised. The app's code never runs as root, and all reads have size limits.
package untrusted

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
)

// ReadFile reads a regular file of at most limit bytes. It follows links.
func ReadFile(name string, limit int64) ([]byte, error) {
	// Do not block if the file is a named pipe.
	f, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOCTTY, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil {
		return nil, err
	} else if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", name)
	}
	data, err := io.ReadAll(io.LimitReader(f, limit+1))
	if int64(len(data)) > limit {
		return nil, fmt.Errorf("%s is larger than %d bytes", name, limit)
	}
	return data, err
}

// ErrNoUser is returned if root asks to run an app's code without naming a user.
var ErrNoUser = errors.New("oncegate never runs an app's code as root")

// Output runs cmd and returns its output, even if the command fails. The caller must set cmd.Env.
//
// If the caller is root, the command runs as u, and Output returns [ErrNoUser] if u is nil. Whoever
// can change the command's code gains u's rights, so the app's files must have no influence on u.
// Any other caller runs the command itself, and u is ignored.
func Output(cmd *exec.Cmd, u *User) (stdout, stderr []byte, err error) {
	if os.Geteuid() == 0 {
		if u == nil {
			return nil, nil, ErrNoUser
		}
		if err := u.confine(cmd); err != nil {
			return nil, nil, err
		}
	}
	var out, errOut boundedBuffer
	cmd.Stdout = &out
	cmd.Stderr = &errOut
	err = cmd.Run()
	return out.buf.Bytes(), errOut.buf.Bytes(), err
}

// maxOutput limits each output stream, in bytes. It is enough to list about 50,000 Laravel
// routes.
const maxOutput = 16 << 20

type boundedBuffer struct{ buf bytes.Buffer }

func (b *boundedBuffer) Write(p []byte) (int, error) {
	if b.buf.Len()+len(p) > maxOutput {
		return 0, fmt.Errorf("the command printed more than %d bytes", maxOutput)
	}
	return b.buf.Write(p)
}
