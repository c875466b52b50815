package keys

import "syscall"

// killedHelp says what becomes of a command whose paxosctl is killed.
const killedHelp = "If paxosctl itself is killed, so is COMMAND (SIGKILL), but not\n" +
	"what COMMAND has started; the lock ends with its TTL."

// childAttributes is how a program is run that must not outlive this process: whoever
// holds a lock for it would be gone.
func childAttributes(group bool) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: group, Pdeathsig: syscall.SIGKILL}
}
