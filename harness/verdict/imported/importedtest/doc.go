// Package importedtest writes short histories as other tools record them, for tests.
package importedtest
