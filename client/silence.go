package client

import "strings"

// silences is the error of a call that several addresses did not answer.
type silences []*Silence

func (s silences) Error() string {
	texts := make([]string, len(s))
	for i, err := range s {
		texts[i] = err.Error()
	}
	return strings.Join(texts, "; ")
}

func (s silences) Unwrap() []error {
	list := make([]error, len(s))
	for i, err := range s {
		list[i] = err
	}
	return list
}
