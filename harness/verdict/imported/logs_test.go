package imported

import (
	"fmt"
	"strings"
	"testing"
)

func TestOperationsAreFoundAnywhereInALog(t *testing.T) {
	const testMap = "{:concurrency 2,\n :nodes\n [\"n1\" \"n2\"],\n :generator\n [{:f :read,\n" +
		"   :type :invoke :f :read}]}\n"
	for layout, line := range map[string]string{
		"file":         "2024-03-01 08:15:00,250{GMT}\tINFO\t[jepsen worker 1] jepsen.%s: %s\n",
		"console":      "INFO [2024-03-01 08:15:00,250] jepsen worker 1 - jepsen.%s %s\n",
		"thread first": "[main] INFO jepsen.%s - %s\r\n",
		"time first":   "[2024-03-01 08:15:00] INFO jepsen.%s - %s\n",
	} {
		begin := fmt.Sprintf(line, "core", "Running test:") + testMap
		log := func(setUpLines int, read string) string {
			text := begin + strings.Repeat(fmt.Sprintf(line, "db", "installing"), setUpLines)
			for _, op := range []string{
				"0\t:invoke\t:write\t1", "0\t:ok\t:write\t1", ":nemesis\t:info\t:start\tnil",
				"0\t:invoke\t:write\t2", "0\t:ok\t:write\t2",
				"1\t:invoke\t:read\tnil", "1\t:ok\t:read\t" + read,
			} {
				text += fmt.Sprintf(line, "print", op)
			}
			return text + fmt.Sprintf(line, "core", "{:valid? true,\n :final-paths\n [{:type :ok}]}")
		}

		t.Run(layout, func(t *testing.T) {
			expectOutcome(t, log(1, "2"), "register", valid, "3 operations")
			expectOutcome(t, log(1, "1"), "register", invalid, "")
			expectOutcome(t, testMap+log(1, "1"), "register", invalid, "")
			expectOutcome(t, "#copied\n"+log(1, "1"), "register", invalid, "")
			expectOutcome(t, log(3000, "2"), "register", valid, "3 operations")
			expectOutcome(t, log(1, "2")+log(1, "2"), "register", refused, "line 19: another test begins")
			expectOutcome(t, begin, "register", refused, "nor a log with Jepsen's operations")
		})
	}
}

// A read begins after a write has ended, but its client's clock is behind.
func TestGrowingIndexShowsThatAHistoryIsOneLog(t *testing.T) {
	history := func(line string, indices ...int) (text string) {
		for i, op := range [][]any{
			{0, "invoke", "write", 1, 10},
			{0, "ok", "write", 1, 20},
			{0, "invoke", "write", 2, 50},
			{0, "ok", "write", 2, 60},
			{1, "invoke", "read", 0, 30},
			{1, "ok", "read", 1, 70},
		} {
			text += fmt.Sprintf(line+"\n", append(op, indices[i])...)
		}
		return text
	}
	for _, line := range []string{
		"{:process %d, :type :%s, :f :%s, :value %d, :time %d, :index %d}",
		`{"process":%d,"type":%q,"f":%q,"value":%d,"time":%d,"index":%d}`,
	} {
		expectOutcome(t, history(line, 0, 1, 2, 3, 4, 5), "register", invalid, "time steps back")
		expectOutcome(t, history(line, 10, 11, 14, 15, 40, 41), "register", invalid, "op 40")
		expectOutcome(t, history(line, 0, 1, 2, 3, 4, 5), "register --order time", valid, "sorted")
		expectOutcome(t, history(line, 0, 1, 2, 3, 0, 1), "register", valid, "sorted")
	}
}
