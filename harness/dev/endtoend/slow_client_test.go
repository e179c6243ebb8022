package endtoend

import (
	"testing"

	"cartwheel/internal/testmark"
)

func TestStartupCoversASlowClient(t *testing.T) {
	testmark.Slow(t)
	p := newProject(t, map[string]string{
		"slow.sh":      "#!/bin/sh\nsleep 11\nexec ./client.py\n",
		"compose.yaml": `services: {kv: {image: "${STAND_IN}", ports: ["8000"]}}`,
	})
	p.expect(valid, testStandIn+" --compose compose.yaml --client ./slow.sh")
}
