package sqlitedb

import "os"

// writable reports whether a folder exists. Its access list is checked only when the file is created.
func writable(folder string) bool {
	info, err := os.Stat(folder)
	return err == nil && info.IsDir()
}
