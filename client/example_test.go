package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"time"

	"paxos/client"
)

// This example appends a value to the log and reads it back. The idempotency key makes it safe to
// send the value again if the answer is lost.
func Example() {
	c, err := client.New([]string{startDemoService()})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()

	sent, err := c.Send(ctx, "two apples", client.Key("order-4711"))
	switch {
	case errors.Is(err, client.ErrUnavailable):
		fmt.Println("not applied: send it again, or give up")
	case errors.Is(err, client.ErrUnknown):
		fmt.Println("possibly applied: send it again under the same key, or burn the key")
	case err != nil:
		fmt.Println(err)
	default:
		fmt.Printf("applied in slot %d\n", sent.Slot)
	}
	for v, err := range c.ReadAll(ctx, client.Cursor{}) {
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Println(v.Slot, v.Value)
	}
	// Output:
	// applied in slot 1
	// 1 two apples
}

// startDemoService starts a fake service and returns its address. A real program uses the address of a client
// service, such as 127.0.0.1:6001.
func startDemoService() string {
	return httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/send" {
			fmt.Fprint(w, `{"slot":"1","position":0,"session":"0123456789abcdef","sequence":"1","key":"order-4711","status":"applied"}`)
			return
		}
		fmt.Fprint(w, `{"values":[{"slot":"1","position":0,"value":"two apples"}],"more":false,"applied_watermark":"2"}`)
	})).URL
}
