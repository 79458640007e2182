package testkit

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
)

// Metric returns the value of a metric without labels, from the server process with the given HTTP address.
func Metric(t testing.TB, addr, name string) float64 {
	t.Helper()
	response, err := (&http.Client{Timeout: Timeout}).Get("http://" + addr + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(body), "\n"+name+" ")
	text, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(text, 64)
	if err != nil {
		t.Fatalf("%s has no metric %s (status %s)", addr, name, response.Status)
	}
	return value
}
