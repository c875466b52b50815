package packs

// ErrAccounting is the error of a failed audit.
var ErrAccounting = errAccounting

// ForgetFirstPack acts like a bug that clears the bits of values that are still needed.
func (s *Shelf) ForgetFirstPack() { delete(s.saved.usage, s.saved.packs()[0]) }
