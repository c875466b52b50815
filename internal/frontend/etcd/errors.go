package etcd

import (
	"context"
	"errors"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/paxos"
)

// statuses maps the store's error codes to etcd's errors. Clients recognise these errors by their text.
var statuses = map[serve.Code]error{
	kv.FailCompacted:       rpctypes.ErrGRPCCompacted,
	kv.FailFuture:          rpctypes.ErrGRPCFutureRev,
	kv.FailNoLease:         rpctypes.ErrGRPCLeaseNotFound,
	kv.FailLeaseExists:     rpctypes.ErrGRPCLeaseExist,
	kv.FailNoKey:           rpctypes.ErrGRPCKeyNotFound,
	kv.FailDuplicateKey:    rpctypes.ErrGRPCDuplicateKey,
	kv.FailTooLarge:        rpctypes.ErrGRPCRequestTooLarge,
	kv.FailResult:          rpctypes.ErrGRPCRequestTooLarge,
	kv.FailWork:            rpctypes.ErrGRPCRequestTooLarge,
	kv.FailUnauthenticated: rpctypes.ErrGRPCInvalidAuthToken,
	kv.FailDenied:          rpctypes.ErrGRPCPermissionDenied,
	kv.FailNoUser:          rpctypes.ErrGRPCUserNotFound,
	kv.FailUserExists:      rpctypes.ErrGRPCUserAlreadyExist,
	kv.FailNoRole:          rpctypes.ErrGRPCRoleNotFound,
	kv.FailRoleExists:      rpctypes.ErrGRPCRoleAlreadyExist,
	kv.FailNotGranted:      rpctypes.ErrGRPCPermissionNotGranted,
	kv.FailRootNeeded:      rpctypes.ErrGRPCInvalidAuthMgmt,
	serve.TooLarge:         rpctypes.ErrGRPCRequestTooLarge,
	serve.Overloaded:       rpctypes.ErrGRPCRequestTooManyRequests,
	serve.NotApplied:       rpctypes.ErrGRPCNoLeader,
	serve.NotInitialised:   rpctypes.ErrGRPCNoLeader,
	serve.Stopping:         rpctypes.ErrGRPCStopped,
}

// statusOf converts an error to the one that etcd would return. It never returns the codes Canceled and
// DeadlineExceeded, because clientv3 would repeat a write after them.
func statusOf(err error) error {
	e, isStoreError := errors.AsType[*serve.Error](serve.FromBudget(err))
	switch {
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return rpctypes.ErrGRPCTimeout
	case !isStoreError:
		return err
	case e.Code == serve.NotApplied && e.Reason == paxos.Overloaded:
		return rpctypes.ErrGRPCRequestTooManyRequests
	case serve.IsAnswerTooLarge(e), e.Detail == kv.TooManyLoads:
		return status.Error(codes.InvalidArgument, e.Detail)
	case e.Code == serve.DiskFull:
		return noSpace(e.Detail)
	case statuses[e.Code] != nil:
		return statuses[e.Code]
	}
	switch e.Code {
	case serve.BadRequest:
		return status.Error(codes.InvalidArgument, e.Detail)
	case kv.FailUsers:
		return status.Error(codes.ResourceExhausted, e.Detail)
	case kv.FailLockedOut:
		return status.Error(codes.FailedPrecondition, e.Detail+"; "+e.Hint)
	case kv.FailVersion, store.TooManyLogins: // clients retry only after Unavailable
		return status.Error(codes.Unavailable, e.Detail)
	case store.ValueLost:
		return status.Error(codes.DataLoss, e.Detail+"; "+e.Hint)
	case serve.Internal:
		return status.Error(codes.Internal, e.Detail)
	}
	return rpctypes.ErrGRPCTimeout
}

// noSpace returns etcd's error for a full store. Clients know it by its exact text, so the cause goes into its details.
func noSpace(cause string) error {
	detailed, err := status.Convert(rpctypes.ErrGRPCNoSpace).WithDetails(wrapperspb.String(cause))
	if err != nil {
		return rpctypes.ErrGRPCNoSpace
	}
	return detailed.Err()
}

// unsupportedError returns the error for a method that this store does not support.
func unsupportedError(method, instead string) error {
	return status.Errorf(codes.Unimplemented, "%s is not supported: %s", method, instead)
}
