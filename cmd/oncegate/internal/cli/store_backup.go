package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"oncegate/cmd/oncegate/internal/stores"
	"oncegate/config/configfile"
)

func (p *program) backupCommand() *cobra.Command {
	var flags configFlags
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "Write a copy of the SQLite store",
		Long: `Write a consistent copy of the SQLite store to a new file that only you can read.
oncegate can keep running. If FILE is -, the copy passes through TMPDIR to standard output.

The copy lacks credentials.key and the delivery log. See docs/guides/stores.md.`,
		Example: `  oncegate store backup oncegate.backup`,
		Args:    cobra.ExactArgs(1),
		RunE:    func(cmd *cobra.Command, args []string) error { return p.backUp(cmd.Context(), &flags, args[0]) },
	}
	flags.add(cmd)
	return cmd
}

func (p *program) backUp(ctx context.Context, flags *configFlags, file string) error {
	c, err := configfile.Load(p.find(flags.options(p.env)), configfile.SectionState, configfile.SectionStore)
	if err != nil {
		return err
	}
	dir := filepath.Dir(file)
	switch _, err := os.Lstat(file); {
	case !c.Store.IsFile():
		return errors.New("the store is not SQLite, so back it up with its own tools; see docs/guides/stores.md")
	case file == "-" && isTerminal(p.stdout):
		return &usageError{errors.New("a terminal would damage the backup; redirect the output, and pass -T to docker compose exec")}
	case file == "-":
		dir = os.TempDir()
	case err == nil:
		return fmt.Errorf("%s already exists; choose another name", file)
	}
	// Catch signals, so that the unfinished copy is removed.
	copying, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	f, err := os.CreateTemp(dir, ".oncegate-unfinished-") // with mode 0600
	if err != nil {
		return fmt.Errorf("cannot write to the folder %s: %w", dir, errors.Unwrap(err))
	}
	defer os.Remove(f.Name())
	defer os.Remove(f.Name() + "-journal") // SQLite leaves it if the disk is full
	defer f.Close()
	if err := stores.Backup(copying, c.Store.Path, f.Name()); err != nil {
		return fmt.Errorf("cannot write the backup %s: %w", file, err)
	}
	if file == "-" {
		_ = os.Remove(f.Name()) // a broken pipe or a signal can now end the process
		stop()
		_, err := io.Copy(unescaped(p.stdout), f)
		return err
	}
	if err := f.Sync(); err != nil {
		return err
	}
	// Unlike Rename, Link does not replace a file that has appeared meanwhile.
	if err := os.Link(f.Name(), file); err != nil {
		return fmt.Errorf("%w; on a file system without hard links, pass - and redirect the output", err)
	}
	_, err = fmt.Fprintf(p.stdout, "copied %s to %s\n", c.Store.Path, file)
	return err
}
