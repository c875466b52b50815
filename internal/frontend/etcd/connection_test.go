package etcd

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"paxos/internal/base/sleep"
)

// slowMessage makes a call wait wherever it is measured or encoded, as the garbage collector may.
type slowMessage struct{ proto.Message }

func (m slowMessage) ProtoReflect() protoreflect.Message {
	sleep.For(context.Background(), time.Second)
	return m.Message.ProtoReflect()
}

func TestUnsentLimitHoldsForConcurrentAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, m := newConnection(nil, nil), &mvccpb.KeyValue{Value: make([]byte, 1<<20)}
		answers := make([]any, 2*unsentBytes>>20)
		var calls sync.WaitGroup
		for i := range answers {
			calls.Go(func() { answers[i], _ = c.answerOther(slowMessage{m}) })
		}
		calls.Wait()
		var encoded mem.BufferSlice
		for _, answer := range answers {
			parts, _ := answer.(mem.BufferSlice)
			encoded = append(encoded, parts...)
		}
		if held := encoded.Len(); held <= unsentBytes || held > unsentBytes+proto.Size(m) {
			t.Errorf("%d MiB are held, want the limit of %d MiB and at most one answer more", held>>20, unsentBytes>>20)
		}
		encoded.Free()
		if c.others.Load() != 0 {
			t.Errorf("%d bytes are counted after all have left", c.others.Load())
		}
	})
}

func TestUnsentBytesExcludeAnAnswerThatCannotBeEncoded(t *testing.T) {
	c, notUTF8 := newConnection(nil, nil), strings.Repeat("\xff", 4<<10)
	_, err := c.answerOther(&pb.AuthUserListResponse{Users: []string{notUTF8}})
	if err == nil || c.others.Load() != 0 {
		t.Errorf("%d bytes are counted after the error %v", c.others.Load(), err)
	}
}
