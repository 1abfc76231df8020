//go:build !unix

package users

import (
	"io/fs"
	"os"
)

// copyOwner does nothing: a new file inherits the access rules of its folder.
func copyOwner(*os.File, fs.FileInfo, bool) error { return nil }
