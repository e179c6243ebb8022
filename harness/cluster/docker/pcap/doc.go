// Package pcap joins the files of a ring of captured packets into one.
//
// It parses only the lengths and timestamps of records in the classic libpcap format. It works in
// memory and has no side effects.
package pcap
