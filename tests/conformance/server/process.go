// Package server starts and stops the server under test like a user, with etcd's flags. The tests run against any
// binary that the environment variable SERVER names; the real etcd serves as the control.
package server

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// Process is a child process in its own process group, whose output goes to a file. The kernel kills it when the test
// binary ends for any reason.
type Process struct {
	Command string
	Log     string
	exited  chan struct{}
	command *exec.Cmd
}

// Launch starts the program. It appends to the log file, so that the log of a restarted server is complete.
func Launch(log string, environment []string, program string, arguments ...string) (*Process, error) {
	if err := os.MkdirAll(filepath.Dir(log), 0o755); err != nil {
		return nil, err
	}
	output, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	process := &Process{
		Command: program + " " + strings.Join(arguments, " "),
		Log:     log,
		exited:  make(chan struct{}),
		command: exec.Command(program, arguments...),
	}
	fmt.Fprintf(output, "# %s\n", process.Command)
	process.command.Stdout, process.command.Stderr = output, output
	process.command.Env = append(os.Environ(), environment...)
	process.command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	started := make(chan error)
	go func() {
		// The kernel sends the parent-death signal when this thread ends, so the thread must exist until the child has
		// exited.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer output.Close()
		err := process.command.Start()
		started <- err
		if err == nil {
			_ = process.command.Wait()
			close(process.exited)
		}
	}()
	if err := <-started; err != nil {
		return nil, fmt.Errorf("%s: %w", program, err)
	}
	return process, nil
}

// Exited returns a channel that is closed when the process has exited.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// ExitCode returns the exit code; -1 while the process runs and if a signal killed it.
func (p *Process) ExitCode() int {
	select {
	case <-p.exited:
		return p.command.ProcessState.ExitCode()
	default:
		return -1
	}
}

// ID returns the process ID.
func (p *Process) ID() int { return p.command.Process.Pid }

// Signal returns the signal that killed the process; 0 if it still runs or has exited.
func (p *Process) Signal() syscall.Signal {
	select {
	case <-p.exited:
		if status, ok := p.command.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signaled() {
			return status.Signal()
		}
	default:
	}
	return 0
}

// ResidentBytes returns the resident memory of the process; 0 if it has ended.
func (p *Process) ResidentBytes() int64 {
	var pages, resident int64
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", p.command.Process.Pid))
	if err != nil {
		return 0
	}
	fmt.Sscan(string(text), &pages, &resident)
	return resident * int64(os.Getpagesize())
}

// Kill kills the process group, like a crash, and waits for its end.
func (p *Process) Kill() {
	p.signal(syscall.SIGKILL)
	<-p.exited
}

// Terminate sends SIGTERM and waits. It reports whether the process exited in time; otherwise the process is killed.
func (p *Process) Terminate(patience time.Duration) bool {
	p.signal(syscall.SIGTERM)
	select {
	case <-p.exited:
		return true
	case <-time.After(patience):
		p.Kill()
		return false
	}
}

func (p *Process) signal(signal syscall.Signal) {
	select {
	case <-p.exited: // the process ID may already belong to another process
	default:
		_ = syscall.Kill(-p.command.Process.Pid, signal)
	}
}

// Tail returns the end of the log, for error messages.
func (p *Process) Tail() string {
	text, _ := os.ReadFile(p.Log)
	lines := strings.Split(strings.TrimRight(string(text), "\n"), "\n")
	if len(lines) > 15 {
		lines = lines[len(lines)-15:]
	}
	return strings.Join(lines, "\n")
}

// Repository returns the root directory of the repository.
func Repository() string {
	_, file, _, _ := runtime.Caller(0)
	for _, start := range []string{workingFolder(), filepath.Dir(file)} {
		for folder := start; folder != "/" && folder != "."; folder = filepath.Dir(folder) {
			if _, err := os.Stat(filepath.Join(folder, "tests", "conformance", "go.mod")); err == nil {
				return folder
			}
		}
	}
	panic("the tests run outside the repository")
}

func workingFolder() string {
	folder, err := os.Getwd()
	if err != nil {
		panic(err)
	}
	return folder
}

// Artefacts returns the directory for the files that a test leaves behind. CONFORMANCE_ARTEFACTS selects the run; there
// is a default for a plain `go test`.
func Artefacts(test string) string {
	run := os.Getenv("CONFORMANCE_ARTEFACTS")
	if run == "" {
		run = filepath.Join(Repository(), "out", "conformance", "go-test")
	}
	return filepath.Join(run, filepath.FromSlash(test))
}

// Tool returns the path of one of the real tools: etcdctl, kube-apiserver or kubectl.
func Tool(t testing.TB, name string) string {
	folder := os.Getenv("ETCD_TOOLS")
	if folder == "" {
		folder = filepath.Join(Repository(), "out", "tools")
	}
	path := filepath.Join(folder, name)
	if _, err := os.Stat(path); err != nil {
		t.Fatalf("%v; run tests/tools/build", err)
	}
	return path
}

// Binary returns the path of the server under test.
func Binary() string {
	path := os.Getenv("SERVER")
	if path == "" {
		path = filepath.Join("build", "release", "tests", "regent")
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(Repository(), path)
	}
	return path
}

// IsRegent reports whether the server under test is Regent. Otherwise it is the real etcd, as the control.
var IsRegent = sync.OnceValue(func() bool {
	version, err := exec.Command(Binary(), "--version").Output()
	return err == nil && strings.HasPrefix(string(version), "regent")
})

// IsEmulated reports whether the server is built for another processor, and runs in QEMU.
func IsEmulated() bool { return os.Getenv("CONFORMANCE_EMULATED") != "" }
