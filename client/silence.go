package client

import "strings"

// noAnswerErrors is the error of a call that several addresses did not answer.
type noAnswerErrors []*Silence

func (s noAnswerErrors) Error() string {
	texts := make([]string, len(s))
	for i, err := range s {
		texts[i] = err.Error()
	}
	return strings.Join(texts, "; ")
}

func (s noAnswerErrors) Unwrap() []error {
	list := make([]error, len(s))
	for i, err := range s {
		list[i] = err
	}
	return list
}
