package rest

import (
	"errors"
	"math"
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

const quotaHint = `for example PUT /quotas/team-b/ with {"bytes":"2147483648","keys":"100000","label":"b"}`

// putQuota answers PUT /quotas/PREFIX.
func (s *storeWriter) putQuota(c *gin.Context) error {
	var q api.Quota
	if err := httpio.ReadJSON(c, httpio.SmallRequestBytes, &q, quotaHint); err != nil {
		return err
	}
	if q.Bytes == 0 || max(q.Bytes, q.Keys) > math.MaxInt {
		return httpio.BadRequest(errors.New(`the field "bytes" is needed, and numbers are below 2^63`), quotaHint)
	}
	return s.changeQuota(c, func(prefix string) any {
		return kv.Quota{Prefix: prefix, Label: q.Label, Bytes: int(q.Bytes), Keys: int(q.Keys)}
	})
}

// deleteQuota answers DELETE /quotas/PREFIX.
func (s *storeWriter) deleteQuota(c *gin.Context) error {
	return s.changeQuota(c, func(prefix string) any { return kv.RemoveQuota{Prefix: prefix} })
}

func (s *storeWriter) changeQuota(c *gin.Context, command func(prefix string) any) error {
	prefix, err := s.PathKey(c)
	if err == nil && prefix == "" {
		err = errors.New("a quota needs a prefix; --state-limit-bytes bounds the whole store")
	}
	if err != nil {
		return httpio.BadRequest(err, quotaHint)
	}
	call, err := s.parseUnconditional(c, quotaHint)
	if err != nil {
		return err
	}
	result, err := s.store.Do(c.Request.Context(), call, command(prefix))
	if err != nil {
		return err
	}
	return storeio.Reply(c, http.StatusOK, api.Written{Revision: paxos.Number(result.Revision), Succeeded: true,
		Command: s.commandInfo(result.Command)})
}
