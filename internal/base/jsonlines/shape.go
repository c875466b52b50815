package jsonlines

import (
	"bytes"
	"fmt"

	"paxos/internal/base/codec"
)

// No request has objects with more fields than maxFields, or values nested deeper than maxDepth.
const (
	maxFields = 64
	maxDepth  = 64
)

// CheckShape returns a codec.SizeError if the lists of a JSON text have more than maxItems items in total. It also
// refuses an object with very many fields, and very deep nesting. Call it before decoding: an item such as {} has 3
// bytes, and takes a hundred times as much when it is decoded. It allocates nothing, and leaves the syntax to the
// decoder.
func CheckShape(text []byte, maxItems int) error {
	const inList = -1
	var open [maxDepth + 1]int // for each open object the commas so far, or inList
	depth, items, listBegins := 0, 0, false
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c <= ' ' {
			continue
		}
		if listBegins && c != ']' || c == ',' && open[depth] == inList {
			items++
		}
		if items > maxItems {
			return codec.Oversize("the lists have more than %d items in all", maxItems)
		}
		switch listBegins = c == '['; c {
		case '"':
			i = endOfString(text, i+1)
		case '[', '{':
			if depth++; depth > maxDepth {
				return fmt.Errorf("the JSON is nested more than %d deep", maxDepth)
			}
			if open[depth] = 0; listBegins {
				open[depth] = inList
			}
		case ']', '}':
			depth = max(depth-1, 0)
		case ',':
			if open[depth] == inList || depth == 0 {
				continue
			}
			if open[depth]++; open[depth] >= maxFields {
				return fmt.Errorf("an object has more than %d fields", maxFields)
			}
		}
	}
	return nil
}

// endOfString returns the index of the quotation mark that ends a string whose content begins at from, or len(text).
func endOfString(text []byte, from int) int {
	for {
		n := bytes.IndexByte(text[from:], '"')
		if n < 0 {
			return len(text)
		}
		backslashes := n - len(bytes.TrimRight(text[from:from+n], `\`))
		if backslashes%2 == 0 {
			return from + n
		}
		from += n + 1
	}
}
