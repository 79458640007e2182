package schema

import (
	"fmt"
	"reflect"
)

// pointer returns a key that identifies a map by its address.
func pointer(m map[string]any) string { return fmt.Sprint(reflect.ValueOf(m).Pointer()) }

// quickFormats recognize only the common forms of each format. Anything else goes to the full validator.
var quickFormats = map[string]func([]byte) bool{"date": isDate, "date-time": isTime, "uuid": isUUID}

// like reports whether text matches a pattern in which 0 means a digit and x a hexadecimal digit.
func like(text []byte, pattern string) bool {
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

func isUUID(text []byte) bool { return like(text, "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx") }

// two parses the two decimal digits at the start of text.
func two(text []byte) int { return int(text[0]-'0')*10 + int(text[1]-'0') }

// isDate recognizes dates whose day exists in every month.
func isDate(text []byte) bool {
	if !like(text, "0000-00-00") {
		return false
	}
	month, day := two(text[5:]), two(text[8:])
	return string(text[:4]) != "0000" && month >= 1 && month <= 12 && day >= 1 && day <= 28
}

// isTime recognizes UTC timestamps without leap seconds.
func isTime(text []byte) bool {
	n := len(text)
	if n < 20 || !isDate(text[:10]) || text[n-1] != 'Z' || !like(text[10:19], "T00:00:00") {
		return false
	}
	if two(text[11:]) > 23 || two(text[14:]) > 59 || two(text[17:]) > 59 {
		return false
	}
	return n == 20 || n <= 30 && n > 21 && text[19] == '.' && like(text[20:n-1], "000000000"[:n-21])
}
