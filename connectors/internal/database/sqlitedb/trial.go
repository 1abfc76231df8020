package sqlitedb

import (
	"database/sql/driver"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/troupeio/troupe/connectors/internal/database"
)

// creating is a connector that creates a missing file.
type creating struct{ driver.Connector }

// Trial returns the server that a check connects to. That is s, or an empty database in memory if a connection to s
// would create a file.
func Trial(s *database.Server) (*database.Server, error) {
	if _, creates := s.Config.(creating); !creates || !canCreate(s.Address) {
		return s, nil
	}
	trial := *s
	var err error
	trial.Config, err = new(sqliteOptions).connector(":memory:")
	return &trial, err
}

// canCreate reports whether a file is missing from a folder that accepts new files.
func canCreate(path string) bool {
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	folder, _ := filepath.Split(path) // cleaning the path would misread ".." after a link
	return writable(folder + ".")
}
