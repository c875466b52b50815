package httpio

import (
	"net/http"
	"sync"
	"time"

	"github.com/gin-gonic/gin"
)

// WhileWorking calls work, and sends "102 Processing" once per period until work returns. So the client can tell a busy
// node from a silent node. work must not use c.
func WhileWorking(c *gin.Context, period time.Duration, work func()) {
	var mu sync.Mutex
	var timer *time.Timer
	w, done := innermostWriter(c), false
	mu.Lock()
	timer = time.AfterFunc(period, func() {
		mu.Lock()
		defer mu.Unlock()
		if !done {
			w.WriteHeader(http.StatusProcessing)
			timer.Reset(period)
		}
	})
	mu.Unlock()
	defer func() {
		mu.Lock()
		defer mu.Unlock()
		done = true
		timer.Stop()
	}()
	work()
}
