package option

import "strings"

// A commaJoinedFlag is a flag that may be repeated. It joins its values with commas.
type commaJoinedFlag string

func (f *commaJoinedFlag) String() string { return string(*f) }
func (f *commaJoinedFlag) Type() string   { return "strings" }
func (f *commaJoinedFlag) Set(value string) error {
	if *f != "" {
		value = string(*f) + "," + value
	}
	*f = commaJoinedFlag(value)
	return nil
}

// A commaSplitFlag is a flag that may be repeated. It splits its values at commas. Unlike pflag's
// list, it gives quotes no meaning.
type commaSplitFlag []string

func (f *commaSplitFlag) String() string { return strings.Join(*f, ",") }
func (f *commaSplitFlag) Type() string   { return "strings" }
func (f *commaSplitFlag) Set(value string) error {
	if value != "" || len(*f) > 0 {
		*f = append(*f, strings.Split(value, ",")...)
	}
	return nil
}
