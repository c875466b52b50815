package writes

import (
	"bytes"
	"context"

	"paxos/internal/http/http1"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storehttp"
	"paxos/internal/store/storeio"
)

// The endpoints over internal/http/http1. Each reads what the endpoint of the same name reads, and gives up
// before it did anything if there is the least doubt: then net/http has the request as it came.

// FastPut answers PUT /kv/KEY.
func (s *Server) FastPut(r *http1.Request, a *http1.Answer) bool {
	key, ok := s.FastKey(r)
	if !ok || len(r.Body) > s.Settings.MaxValueBytes {
		return false
	}
	call, ok := s.FastCall(r)
	if !ok {
		return false
	}
	done, err := s.store.Put(context.Background(), call, key, r.Body)
	return s.answerWrite(r, a, &store.Write{}, done, err)
}

// FastPost answers POST /kv/KEY.
func (s *Server) FastPost(r *http1.Request, a *http1.Answer) bool {
	key, ok := s.FastKey(r)
	if !ok || !storeio.IsJSON(r) {
		return false
	}
	call, ok := s.FastCall(r)
	if !ok {
		return false
	}
	w, err := s.readChange(key, r.Body)
	if err != nil {
		return false
	}
	done, err := s.store.Write(context.Background(), call, w)
	return s.answerWrite(r, a, &w, done, err)
}

func (s *Server) answerWrite(r *http1.Request, a *http1.Answer, w *store.Write, done store.WriteResult,
	err error) bool {
	out := httpio.FastResponse{Answer: a}
	if store.IsUnauthenticated(err) { // nothing was changed; perhaps another login helps
		s.ForgetFastCaller(r)
		return false
	}
	if err != nil {
		httpio.WriteProblem(out, storehttp.Problem(err))
	} else {
		writeWritten(out, s.shownWrite(w, done))
	}
	return true
}

// FastSend answers POST /send, of a value that is waited for, or of a list.
func (s *Server) FastSend(r *http1.Request, a *http1.Answer) bool {
	call, ok := s.FastCall(r)
	if !ok || !storeio.IsJSON(r) {
		return false
	}
	if isList(r.Body) {
		return call.Key == "" && s.FastMany(r, a)
	}
	value, ok := s.readValue(&call, r.Body)
	if !ok {
		return false
	}
	w := httpio.FastResponse{Answer: a}
	sent, err := s.store.Send(context.Background(), call, value, false)
	if store.IsUnauthenticated(err) {
		s.ForgetFastCaller(r)
		return false
	}
	if err != nil {
		httpio.WriteProblem(w, storehttp.Problem(err))
	} else {
		s.writeSent(w, sent)
	}
	return true
}

// readValue reads {"value":"…"}, without a decoder if there is nothing else in it.
func (s *Server) readValue(call *store.Call, b []byte) (string, bool) {
	if text, ok := bytes.CutPrefix(b, []byte(`{"value":"`)); ok {
		if text, ok = bytes.CutSuffix(text, []byte(`"}`)); ok && storeio.IsPlainText(text) {
			return string(text), len(text) <= s.Settings.MaxValueBytes
		}
	}
	var header []string
	if call.Key != "" {
		header = []string{call.Key}
	}
	ask, err := ReadSend(s.Endpoint, header, b)
	if err != nil {
		return "", false
	}
	call.Key = ask.Key
	return *ask.Value, true
}

// FastMany answers POST /kv with a list of commands.
func (s *Server) FastMany(r *http1.Request, a *http1.Answer) bool {
	call, ok := s.FastCall(r)
	if !ok || !storeio.IsJSON(r) || r.Header(http1.IdempotencyKey) != nil {
		return false
	}
	commands, err := s.readList(r.Body)
	if err != nil {
		return false
	}
	s.answerList(context.Background(), httpio.FastResponse{Answer: a}, commands, call)
	return true
}
