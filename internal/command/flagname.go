package command

import "unicode"

// flagOf returns the flag name for a field: max-items for both MaxItems and max_items.
func flagOf(field string) string {
	var flag []rune
	letters := []rune(field)
	for i, r := range letters {
		switch {
		case r == '_' || unicode.IsSpace(r):
			r = '-'
		case unicode.IsUpper(r) && i > 0 && (unicode.IsLower(letters[i-1]) ||
			unicode.IsUpper(letters[i-1]) && i+1 < len(letters) && unicode.IsLower(letters[i+1])):
			flag = append(flag, '-')
		}
		flag = append(flag, unicode.ToLower(r))
	}
	return string(flag)
}
