package endtoend

import "testing"

func TestClientCheckStartsTheStoreOfAGoModule(t *testing.T) {
	p := newProject(t, map[string]string{
		"go.mod":       "module kv\n\ngo 1.16\n",
		"compose.yaml": "services: {db: {image: " + standIn + ", expose: [8000]}}",
	})
	p.shell(0, "rm client.py")
	p.expect(0, "init --client-program", "wrote client.go", "client check --target cartwheel.yaml")
	p.expect(valid, "client check --target cartwheel.yaml", " 0 broken")
	p.expect(valid, "test --target cartwheel.yaml --nemesis none --time 3s --rate 40")
}
