package job

import (
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"unsafe"

	"golang.org/x/sys/windows"
)

// Notify keeps signals from ending this process. Its channel receives none, because the console sends Ctrl-C to the
// job's processes too.
func Notify() (signals <-chan os.Signal, release func()) {
	discarded := make(chan os.Signal, 1)
	signal.Notify(discarded, os.Interrupt, syscall.SIGTERM)
	return nil, func() { signal.Stop(discarded) }
}

// group is the job object of a job. Windows kills its processes if this process exits.
type group struct {
	cmd    *exec.Cmd
	object windows.Handle
}

// startGroup starts a program and assigns it to a new job object, which its children then inherit.
func startGroup(cmd *exec.Cmd) (*group, error) {
	object, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return nil, os.NewSyscallError("CreateJobObject", err)
	}
	g := &group{cmd: cmd, object: object}
	if err := g.start(); err != nil {
		g.close()
		return nil, err
	}
	return g, nil
}

func (g *group) start() error {
	var limits windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION
	limits.BasicLimitInformation.LimitFlags = windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE | windows.JOB_OBJECT_LIMIT_BREAKAWAY_OK
	_, err := windows.SetInformationJobObject(g.object, windows.JobObjectExtendedLimitInformation,
		uintptr(unsafe.Pointer(&limits)), uint32(unsafe.Sizeof(limits)))
	if err != nil {
		return os.NewSyscallError("SetInformationJobObject", err)
	}
	if err := g.cmd.Start(); err != nil {
		return err
	}
	// The assignment fails if the program has already exited. In any case, signal can still kill the program itself.
	_ = g.cmd.Process.WithHandle(func(process uintptr) {
		_ = windows.AssignProcessToJobObject(g.object, windows.Handle(process))
	})
	return nil
}

// waitForProgram returns the program's exit code.
func (g *group) waitForProgram() int {
	_ = g.cmd.Wait() // the error only repeats the exit code
	return g.cmd.ProcessState.ExitCode()
}

// signal kills the job's processes, because Windows has no signal that asks them to exit.
func (g *group) signal(os.Signal) {
	_ = windows.TerminateJobObject(g.object, 1)
	_ = g.cmd.Process.Kill() // fails if it has exited
}

// accounting is JOBOBJECT_BASIC_ACCOUNTING_INFORMATION.
type accounting struct {
	_               [4]int64  // CPU times
	_               [2]uint32 // page faults and total processes
	activeProcesses uint32
	_               uint32 // terminated processes
}

// isEmpty reports whether all processes of the job have exited.
func (g *group) isEmpty() bool {
	var info accounting
	err := windows.QueryInformationJobObject(g.object, windows.JobObjectBasicAccountingInformation,
		uintptr(unsafe.Pointer(&info)), uint32(unsafe.Sizeof(info)), nil)
	return err == nil && info.activeProcesses == 0
}

// close releases the job object.
func (g *group) close() { _ = windows.CloseHandle(g.object) }
