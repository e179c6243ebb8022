package legacy

import "strings"

// DiskFault returns the current name of a disk fault. Up to 36a29839, a rollback could also be
// requested as "old", and a wipe as "empty".
//
// The faults of a stored schedule keep their names, because their fields say what they do.
func DiskFault(name string) string {
	switch name {
	case "old":
		return "rollback"
	case "empty":
		return "wipe"
	}
	return name
}

// Nemesis returns a stored value of --nemesis with the current names of its faults.
func Nemesis(list string) string {
	parts := strings.Split(list, ",")
	for i, part := range parts {
		if faults, ok := strings.CutPrefix(strings.TrimSpace(part), "disk="); ok {
			names := strings.Split(faults, "+")
			for j, name := range names {
				names[j] = DiskFault(name)
			}
			parts[i] = "disk=" + strings.Join(names, "+")
		}
	}
	return strings.Join(parts, ",")
}
