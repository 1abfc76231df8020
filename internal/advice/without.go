package advice

// Without returns the error to which [With] has attached advice, or else err. Use it where the type of the outermost
// error counts.
func Without(err error) error {
	if e, ok := err.(*advised); ok { //nolint:errorlint // only the outermost error is meant
		return Without(e.error)
	}
	return err
}
