// Package legacy upgrades what earlier releases have stored, as it is read. They recorded some facts
// only in names and sentences, for which there are now fields.
//
// This is the only package that derives a fact from one of cartwheel's own sentences. It has its own
// copy of each wording, which is that of the earlier releases and must never change.
package legacy
