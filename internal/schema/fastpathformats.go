package schema

// fastFormats recognize only the common forms of each format. Anything else goes to the full validator.
var fastFormats = map[string]func([]byte) bool{"date": isDate, "date-time": isTime, "uuid": isUUID}

// matchesTemplate reports whether text matches a pattern in which 0 means a digit and x a hexadecimal digit.
func matchesTemplate(text []byte, pattern string) bool {
	if len(text) != len(pattern) {
		return false
	}
	for i, c := range text {
		digit := '0' <= c && c <= '9'
		switch pattern[i] {
		case '0':
			if !digit {
				return false
			}
		case 'x':
			if !digit && (c|0x20 < 'a' || c|0x20 > 'f') {
				return false
			}
		default:
			if c != pattern[i] {
				return false
			}
		}
	}
	return true
}

func isUUID(text []byte) bool { return matchesTemplate(text, "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx") }

// twoDigits parses the two decimal digits at the start of text.
func twoDigits(text []byte) int { return int(text[0]-'0')*10 + int(text[1]-'0') }

// isDate recognizes dates whose day exists in every month.
func isDate(text []byte) bool {
	if !matchesTemplate(text, "0000-00-00") {
		return false
	}
	month, day := twoDigits(text[5:]), twoDigits(text[8:])
	return string(text[:4]) != "0000" && month >= 1 && month <= 12 && day >= 1 && day <= 28
}

// isTime recognizes UTC timestamps without leap seconds.
func isTime(text []byte) bool {
	n := len(text)
	if n < 20 || !isDate(text[:10]) || text[n-1] != 'Z' || !matchesTemplate(text[10:19], "T00:00:00") {
		return false
	}
	if twoDigits(text[11:]) > 23 || twoDigits(text[14:]) > 59 || twoDigits(text[17:]) > 59 {
		return false
	}
	return n == 20 || n <= 30 && n > 21 && text[19] == '.' && matchesTemplate(text[20:n-1], "000000000"[:n-21])
}
