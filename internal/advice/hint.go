package advice

import "strings"

// Hinted is [With] for an error whose text contains hint, a clause that repeats the cures. Logs and dead-letter records
// have no advice, so they keep that clause. A diagnosis lists the cures, and omits it.
func Hinted(err error, hint string, cause Cause, cures ...Cure) error {
	return Advice{Cause: cause, Cures: cures, Hint: hint}.Attach(err)
}

// Attach is [With] for existing advice.
func (a Advice) Attach(err error) error {
	if err == nil {
		return nil
	}
	return &advised{err, a}
}

// Short returns the text of an advised error without the hint.
func (a Advice) Short(text string) string { return strings.Replace(text, a.Hint, "", 1) }
