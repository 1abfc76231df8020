package advice

import (
	"errors"
	"fmt"
	"testing"
)

func TestHintIsOnlyInTheErrorsText(t *testing.T) {
	const hint = "; set a=b"
	err := fmt.Errorf("put: %w; it is retried", Hinted(errors.New("refused"+hint), hint, Configuration, Set("Set a=b.")))
	if got := Of(err).Short(err.Error()); got != "put: refused; it is retried" {
		t.Errorf("the short text of %q is %q", err, got)
	}
	if got := (Advice{}).Short("refused"); got != "refused" {
		t.Errorf("without a hint: %q", got)
	}
}
