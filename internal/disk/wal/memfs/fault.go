package memfs

// Kind is a kind of operation on the disk.
type Kind string

// The kinds of operation, one for each method of wal.FS and wal.File. Close and Size have none, because no fault can be
// injected into them.
const (
	CreateOp   Kind = "create"
	OpenOp     Kind = "open"
	RenameOp   Kind = "rename"
	RemoveOp   Kind = "remove"
	MkdirOp    Kind = "mkdir"
	ReadDirOp  Kind = "readdir"
	SyncDirOp  Kind = "syncdir"
	ReadOp     Kind = "read"
	WriteOp    Kind = "write"
	SyncOp     Kind = "sync"
	SyncDataOp Kind = "syncdata"
)

// Op describes an operation that is about to run.
type Op struct {
	N    int // counts the operations of the disk, from 1
	Kind Kind
	Name string
	Size int // of a read or write, in bytes
}

// Changes reports whether the operation is of a kind that changes the disk.
func (o Op) Changes() bool { return o.Kind != OpenOp && o.Kind != ReadDirOp && o.Kind != ReadOp }

// Fault makes an operation fail with Err. A failed operation does nothing, with two exceptions. A write still writes
// its first Short bytes. A failed sync marks the file's pages as clean, so no later sync writes them.
type Fault struct {
	Err   error
	Short int
}

// Inject makes the disk call fault before each operation. If fault returns nil, the operation runs normally. fault is
// called with the disk locked, so it must not use the disk.
func (d *Disk) Inject(fault func(Op) *Fault) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fault = fault
}

// Ops returns the number of operations so far, including failed ones.
func (d *Disk) Ops() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.ops
}

func (d *Disk) countOp(kind Kind, name string, size int) *Fault {
	d.ops++
	if d.fault == nil {
		return nil
	}
	return d.fault(Op{N: d.ops, Kind: kind, Name: name, Size: size})
}
