package orders

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

var nacosAddress string

// TestMain runs all tests of this package with a Nacos server.
func TestMain(m *testing.M) {
	stop, err := startNacos("--seed", "testdata/nacos")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := m.Run()
	stop()
	os.Exit(code)
}

// startNacos starts a server on free ports. The server also stops when this process ends, for whatever reason.
func startNacos(options ...string) (stop func(), err error) {
	server := exec.Command("nacos-core", append([]string{"dev", "--port", "0", "--exit-with-parent"}, options...)...)
	server.Stderr = os.Stderr
	input, err := server.StdinPipe() // the server stops when this pipe is closed
	if err != nil {
		return nil, err
	}
	output, err := server.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err = server.Start(); err != nil {
		return nil, err
	}
	line, err := bufio.NewReader(output).ReadString('\n')
	if err != nil {
		return nil, fmt.Errorf("the Nacos server did not start: %w", server.Wait())
	}
	words := strings.Fields(line)
	nacosAddress = words[len(words)-1]
	return func() {
		input.Close()
		server.Wait()
	}, nil
}
