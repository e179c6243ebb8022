// Package verdict assesses a run by its history and its plan. It sends no request, so a stored run
// gets the same verdict as the run itself.
//
// [Assess] runs the checkers, and collects the claims and the doubts. [Assessment.Decide] derives the
// verdict from those.
package verdict
