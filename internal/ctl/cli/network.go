package cli

import (
	"context"
	"net"
	"time"
)

const dialTimeout = time.Second

func (env *Env) dial(ctx context.Context, _, address string) (net.Conn, error) {
	return env.Network.Dial(ctx, address, dialTimeout)
}
