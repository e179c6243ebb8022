package importedtest

import (
	"fmt"
	"strings"
)

// EDN formats operations such as "0 invoke write 1" as Jepsen's EDN.
func EDN(ops ...string) string {
	var b strings.Builder
	for _, op := range ops {
		f := strings.SplitN(op, " ", 4)
		b.WriteString("{:process " + f[0] + ", :type :" + f[1] + ", :f :" + f[2] + ", :value " + f[3] + "}\n")
	}
	return b.String()
}

// JSONLines writes a history in our format: `5 0 invoke put "value":"a"` is a line at 5 s.
func JSONLines(ops ...string) string {
	var b strings.Builder
	for i, op := range ops {
		f := strings.SplitN(op, " ", 5)
		fmt.Fprintf(&b, `{"index":%d,"time":%s000000000,"process":%s,"kind":%q,"f":%q%s}`+"\n",
			i, f[0], f[1], f[2], f[3], strings.Join(append([]string{""}, f[4:]...), ","))
	}
	return b.String()
}
