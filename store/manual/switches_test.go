package manual

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestHideSwitchValuesAppliesToTheHelpOfCommands(t *testing.T) {
	root := &cobra.Command{Use: "program"}
	root.PersistentFlags().Bool("json", false, "print JSON")
	root.AddCommand(&cobra.Command{Use: "get", Run: func(*cobra.Command, []string) {}})
	HideSwitchValues(root)

	var help strings.Builder
	root.SetOut(&help)
	root.SetArgs([]string{"get", "--help"})
	if err := root.Execute(); err != nil || !strings.Contains(help.String(), "--json ") {
		t.Errorf("got the error %v and this help, want --json without values:\n%s", err, &help)
	}
}
