package cli

import (
	"errors"
	"os"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"
)

// console is a process whose controlling terminal is a pseudo-terminal.
type console struct {
	process
	keyboard *os.File
}

const (
	ctrlC = "\x03"
	ctrlZ = "\x1a"
)

func (p project) startInTerminal(program string, args ...string) console {
	p.t.Helper()
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		p.t.Fatal(err)
	}
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err = errors.Join(err, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0)); err != nil {
		p.t.Fatal(err)
	}
	terminal, err := os.OpenFile("/dev/pts/"+strconv.Itoa(number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		p.t.Fatal(err)
	}
	cmd := p.command(program, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = terminal, terminal, terminal
	cmd.SysProcAttr.Setctty = true
	keyboard := os.NewFile(uintptr(fd), "/dev/ptmx")
	return console{launch(p.t, cmd, terminal, keyboard), keyboard}
}

func (c console) press(keys string) {
	c.t.Helper()
	if _, err := c.keyboard.WriteString(keys); err != nil {
		c.t.Fatal(err)
	}
}

func TestDevCtrlCStopsGrandchildren(t *testing.T) {
	p := newProject(t)
	p.write("child", drainingChild)
	// The kernel would signal the remaining processes if gesta dev led the session, so a shell does.
	c := p.startInTerminal("sh", "-c", `gesta dev -- sh -c './child; echo unreachable'; echo "code $?"`)
	c.expect("serving")
	c.press(ctrlC)
	c.expectExit(0, "drained", "code 130")
}

// repl reads the terminal, and survives Ctrl-C.
const repl = `#!/bin/sh
trap 'echo interrupted' INT
echo ready
while :; do
	read line || continue
	[ "$line" = quit ] && exit 3
	echo "got $line"
	gesta append orders/1 Typed {} >/dev/null && echo stored
done
`

func TestDevLendsTerminal(t *testing.T) {
	p := newProject(t)
	p.write("repl", repl)
	p.write("stale", "#!/moved/bin/python\n")
	// With -m, the shell has job control. It then turns that off, so that it does not take the terminal back itself.
	c := p.startInTerminal("sh", "-mc", `
		gesta dev -- ./repl; echo suspended; read line; echo "shell got $line"; fg; echo "code $?"
		set +m
		gesta dev -- ./repl | cat
		gesta dev -- ./stale
		gesta dev -- sh -c 'stty -echo; kill -KILL $$'
		echo finished; read line; echo "shell got $line"`)
	c.expect("ready")
	c.press(ctrlC)
	c.expect("interrupted")
	c.press("one\n")
	c.expect("stored")

	c.press(ctrlZ)
	c.expect("suspended")
	c.press("two\n")
	c.expect("shell got two")
	c.press("three\nquit\n")
	c.expect("got three")
	c.expect("code 3")

	c.expect("ready") // in a pipeline
	c.press("four\nquit\n")
	c.expect("got four")

	c.expect("finished")
	c.press("five\n")
	c.expectExit(0, "five", "shell got five") // the first is the echo
}

func TestKilledDevStopsApplication(t *testing.T) {
	dev := newProject(t).dev("--", "sh", "-c", `sleep 1000 & trap 'kill $!; echo stopped' TERM; echo serving; wait`)
	dev.expect("serving")
	dev.signal(os.Kill)
	dev.expectExit(-1, "stopped")
}
