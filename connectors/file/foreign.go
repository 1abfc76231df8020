package file

import (
	"bytes"
	"fmt"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/charset"
	"github.com/troupeio/troupe/internal/finding"
)

// reportGarbled reports n lines that are not valid in their encoding. As in Kafka Connect, they are sent with U+FFFD
// in place of the invalid bytes. lines is text that contains them.
func (t *SourceTask) reportGarbled(lines []byte, n int) {
	if t.garbled == "" {
		t.garbled = t.encodingCure(lines)
	}
	is := "UTF-8"
	if t.text != nil {
		is = t.text.Encoding()
	}
	connectors.ReportLoss(t.tc, connectors.Finding{Code: finding.TextReplaced, Subject: t.tail.Path(), Count: int64(n),
		Message: fmt.Sprintf("Lines of %s are not valid %s, and their records have U+FFFD in place of invalid bytes.",
			t.tail.Path(), is),
		Cure: advice.Edit(t.garbled+" Reset the offsets to send the lines again.", encodingKey)})
}

// encodingCure names the encoding that lines seem to have.
func (t *SourceTask) encodingCure(lines []byte) string {
	likely := ""
	switch {
	case t.text != nil && t.text.Encoding() != "UTF-8":
	case bytes.Count(lines, []byte{0}) > len(lines)/3: // they are in its ASCII characters
		likely = "UTF-16LE"
		if lines[0] == 0 || lines[0] == 0xfe {
			likely = "UTF-16BE"
		}
	default:
		likely = charset.Guess(lines)
	}
	if likely == "" {
		return "Set encoding to the file's charset."
	}
	return fmt.Sprintf("The file looks like %s, which encoding=%s reads.", likely, likely)
}
