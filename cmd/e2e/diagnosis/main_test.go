// Package diagnosis breaks connectors, checks that every tool names the cause, and follows the advised cures.
package diagnosis

import (
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
