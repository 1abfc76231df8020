package calendar

// ParseDate reads a date as 2024-02-29 at the start of text. It checks no ranges, because MySQL also stores dates such
// as 2024-00-00.
func ParseDate(text []byte) (year, month, day int, ok bool) {
	if len(text) < 10 || text[4] != '-' || text[7] != '-' {
		return 0, 0, 0, false
	}
	century, year, month, day := two(text), two(text[2:]), two(text[5:]), two(text[8:])
	return century*100 + year, month, day, min(century, year, month, day) >= 0
}

// ParseTime reads a time as 12:34:56, with an optional fraction of up to nine digits. The hours have one to four
// digits, because MySQL's TIME is a duration.
func ParseTime(text []byte) (second, nanos int64, ok bool) {
	hours, i := 0, 0
	for ; i < len(text) && text[i]-'0' <= 9 && i < 4; i++ {
		hours = hours*10 + int(text[i]-'0')
	}
	rest := text[i:]
	if i == 0 || len(rest) < 6 || rest[0] != ':' || rest[3] != ':' {
		return 0, 0, false
	}
	m, s := two(rest[1:]), two(rest[4:])
	if rest = rest[6:]; m < 0 || s < 0 || len(rest) > 0 && (rest[0] != '.' || len(rest) > 10) {
		return 0, 0, false
	}
	for i := 1; i < len(rest); i++ {
		if rest[i]-'0' > 9 {
			return 0, 0, false
		}
		nanos += int64(rest[i]-'0') * nanosOfPlace[i-1]
	}
	return int64(hours*3600 + m*60 + s), nanos, true
}

var nanosOfPlace = [9]int64{1e8, 1e7, 1e6, 1e5, 1e4, 1e3, 100, 10, 1}

// two returns the number in the first two bytes of text, or -1 if they are not digits.
func two(text []byte) int {
	if text[0]-'0' > 9 || text[1]-'0' > 9 {
		return -1
	}
	return int(text[0]-'0')*10 + int(text[1]-'0')
}
