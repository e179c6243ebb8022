package manual

import (
	"errors"
	"io"
	"strings"

	"github.com/spf13/cobra"
)

// switchValues is what pflag prints after the name of a switch.
const switchValues = "[=true|false]"

// WithoutSwitchValues returns the usage of flags with only the names of switches. Its columns stay
// aligned.
func WithoutSwitchValues(usage string) string {
	return strings.ReplaceAll(usage, switchValues, strings.Repeat(" ", len(switchValues)))
}

// HideSwitchValues applies [WithoutSwitchValues] to the help of a program and of its commands.
func HideSwitchValues(root *cobra.Command) {
	writeUsage := root.UsageFunc()
	root.SetUsageFunc(func(c *cobra.Command) error {
		var usage strings.Builder
		out := c.OutOrStderr()
		c.SetOut(&usage)
		defer c.SetOut(out)

		err := writeUsage(c)
		_, writeErr := io.WriteString(out, WithoutSwitchValues(usage.String()))
		return errors.Join(err, writeErr)
	})
}
