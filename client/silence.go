package client

import "strings"

// silences is the error of a call that several addresses did not answer.
type silences []*Silence

func (s silences) Error() string {
	texts := make([]string, len(s))
	for i, one := range s {
		texts[i] = one.Error()
	}
	return strings.Join(texts, "; ")
}

func (s silences) Unwrap() []error {
	list := make([]error, len(s))
	for i, one := range s {
		list[i] = one
	}
	return list
}
