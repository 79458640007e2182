package process

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestStopTerminatesProcess(t *testing.T) {
	output := make(chan string, 1)
	p, err := Start(Spec{Path: "/bin/sh", Args: []string{"-c", "echo here; exec sleep 600"}, Line: func(s string) { output <- s }})
	if err != nil {
		t.Fatal(err)
	}
	if line := <-output; line != "here" {
		t.Errorf("output is %q, want \"here\"", line)
	}
	if RSS(p.Pid()) <= 0 {
		t.Error("a running process has no memory")
	}
	began := time.Now()
	p.Stop()
	if took := time.Since(began); took > stopTimeout/2 {
		t.Errorf("ended after %v", took)
	}
	if err := p.Failure(); !strings.Contains(err.Error(), "here") {
		t.Errorf("error %q does not include the process's output", err)
	}
}

func TestCPUGrowsWithWork(t *testing.T) {
	before := CPU(os.Getpid())
	for began := time.Now(); CPU(os.Getpid()) <= before; {
		if time.Since(began) > time.Minute {
			t.Fatalf("CPU time is still %v after a minute in a busy loop", before)
		}
	}
}

func TestCPUCountsChildren(t *testing.T) {
	finished := make(chan string, 1)
	p, err := Start(Spec{Path: "/bin/sh", Args: []string{"-c", "(i=0; while [ $i -lt 200000 ]; do i=$((i+1)); done; echo worked; exec sleep 600) & trap 'kill $!' TERM; wait"}, Line: func(s string) { finished <- s }})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Stop()
	<-finished
	if own, all := OwnCPU(p.Pid()), CPU(p.Pid()); all < own+5*time.Millisecond {
		t.Errorf("%v itself, %v with its child, which counted to 200,000", own, all)
	}
}
