package server

import (
	"fmt"
	"os"
	"path/filepath"

	"oncegate/config"
	"oncegate/internal/disk"
	"oncegate/internal/untrusted"
)

// createSpareKey creates the [config.SpareKey] of a SQLite store unless it exists, and checks that it is readable.
func createSpareKey(c *config.Config) error {
	if !c.SpareKey().Encrypts {
		return nil
	}
	name := filepath.Join(c.StateDir, config.SpareKeyFile)
	if err := disk.CreateSecret(name); err != nil {
		return err
	}
	if c.SpareKey().Read() == "" {
		return fmt.Errorf("%s is empty, or this user cannot read it", name)
	}
	// Root may run oncegate once on the service's store, and the service must still be able to read the key.
	if store, err := os.Stat(c.Store.Path); err == nil && os.Geteuid() == 0 && untrusted.OwnedByOther(store) {
		uid, gid := untrusted.OwnerOf(store)
		return os.Lchown(name, uid, gid)
	}
	return nil
}
