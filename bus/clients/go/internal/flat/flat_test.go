package flat

import (
	"encoding/json"
	"reflect"
	"testing"

	"kubus.local/kubus/api"
)

const podJSON = `{"metadata": {"name": "a", "resourceVersion": "7", "creationTimestamp": "2026-01-31T12:00:00Z", "labels": {"b": "", "a": "é"}},
	"spec": {"terminationGracePeriodSeconds": 0, "securityContext": {"supplementalGroups": [1, -5000000000]}, "containers": [
		{"name": "c", "args": ["", "x"], "livenessProbe": {"httpGet": {"port": "http"}}, "readinessProbe": {"tcpSocket": {"port": 80}}}]}}`

func pod(t testing.TB) *api.Pod {
	var pod api.Pod
	if err := json.Unmarshal([]byte(podJSON), &pod); err != nil {
		t.Fatal(err)
	}
	return &pod
}

func TestRoundTrip(t *testing.T) {
	var got api.Pod
	if err := Unmarshal(Marshal(pod(t)), &got); err != nil || !reflect.DeepEqual(&got, pod(t)) || got.Spec.TerminationGracePeriodSeconds == nil {
		t.Fatalf("%v: %+v", err, got)
	}
}

func TestTruncatedMessageIsAnError(t *testing.T) {
	data := Marshal(pod(t))
	for n := range len(data) - 4 {
		if Unmarshal(data[:n], new(api.Pod)) == nil {
			t.Errorf("no error for %d of %d bytes", n, len(data))
		}
	}
}

// FuzzUnmarshal looks for panics: go test -fuzz . ./internal/flat
func FuzzUnmarshal(f *testing.F) {
	f.Add(Marshal(pod(f)))
	f.Fuzz(func(_ *testing.T, data []byte) { _ = Unmarshal(data, new(api.Pod)) })
}
