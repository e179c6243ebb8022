package result

import (
	"fmt"
	"strconv"
	"strings"
)

// FormatRanges formats ascending part numbers as "0,4-7", the syntax of "sbatch --array".
func FormatRanges(numbers []int) string {
	var ranges []string
	for i := 0; i < len(numbers); i++ {
		from := numbers[i]
		for i+1 < len(numbers) && numbers[i+1] == numbers[i]+1 {
			i++
		}
		text := strconv.Itoa(from)
		if numbers[i] > from {
			text += "-" + strconv.Itoa(numbers[i])
		}
		ranges = append(ranges, text)
	}
	return strings.Join(ranges, ",")
}

// ParseRanges is the inverse of [FormatRanges]. It rejects an empty list.
func ParseRanges(text string) ([]int, error) {
	var numbers []int
	least := 0
	for r := range strings.SplitSeq(text, ",") {
		a, b, isRange := strings.Cut(r, "-")
		if !isRange {
			b = a
		}
		from, errFrom := strconv.Atoi(a)
		to, errTo := strconv.Atoi(b)
		if errFrom != nil || errTo != nil || from < least || to < from || to >= PartsMax {
			return nil, fmt.Errorf("%q: want ascending numbers of parts, such as 0,4-7", r)
		}
		for least = from; least <= to; least++ {
			numbers = append(numbers, least)
		}
	}
	return numbers, nil
}
