package endtoend

import "testing"

// stateEventualConsistency fills in the guarantee in the target file that init has written.
const stateEventualConsistency = "sed -i 's/^promises: FILL_IN/promises: eventual/' cartwheel.yaml"

func TestClientCheckStartsTheStoreOfAGoModule(t *testing.T) {
	p := newProject(t, map[string]string{
		"go.mod":       "module kv\n\ngo 1.16\n",
		"compose.yaml": "services: {db: {image: " + standIn + ", expose: [8000]}}",
	})
	p.shell(0, "rm client.py")
	p.expect(0, "init --client-program", "wrote client.go", "promises: FILL_IN", "cartwheel client check")
	p.shell(0, stateEventualConsistency)
	p.expect(valid, "client check", " 0 broken")
	p.expect(valid, "test --nemesis none --time 3s --rate 40")
}
