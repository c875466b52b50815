package packs

// ErrAccounting is the error of a failed audit, the check that a snapshot lists all packs that its state needs.
var ErrAccounting = errAccounting

// ForgetFirstPack simulates a bug: it records a pack as unused although the state still needs its values.
func (s *Shelf) ForgetFirstPack() { delete(s.savedPlan.usage, s.savedPlan.packs()[0]) }
