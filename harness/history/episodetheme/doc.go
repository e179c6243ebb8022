// Package episodetheme names the themes of the reference store's model-based test sequences,
// which stored histories have as the Action of a harness.Episode.
package episodetheme
