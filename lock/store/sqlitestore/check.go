package sqlitestore

import (
	"context"

	"oncegate/lock"
)

// Check implements lock.Checker. It reports a weakness named "filesystem" if the database
// is, or may be, on a network file system. Fatal problems, such as missing support for a
// write-ahead log, instead make every call fail with lock.ErrUnusable.
func (s *Store) Check(ctx context.Context) ([]lock.Weakness, error) {
	done, err := s.calls.Begin()
	if err != nil {
		return nil, err
	}
	defer done()
	if err := s.createFolder(); err != nil {
		return nil, err
	}
	if _, err := s.reading(ctx); err != nil {
		return nil, err
	}
	kind, known := NetworkFileSystem(s.path)
	switch {
	case !known:
		return []lock.Weakness{{
			Name: "filesystem", Unknown: true,
			Detail: "could not determine the file system type of " + s.path + "; make sure that it is on a local disk",
		}}, nil
	case kind != "":
		return []lock.Weakness{{
			Name: "filesystem",
			Detail: s.path + " is on " + kind + ", where file locks and fsync may be unreliable; " +
				"move state_dir to a local disk, or use another store",
		}}, nil
	}
	return nil, nil
}
