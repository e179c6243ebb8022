package main

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"cartwheel/store/credentials"
)

// caValidityYears is how long a new authority is valid.
const caValidityYears = 10

func certsCommand() *cobra.Command {
	days := 365
	cmd := &cobra.Command{
		Use:   "certs DIR NAME[=HOST,...]...",
		Short: "Make certificates for nodes and operators",
		Long: "Make a certificate and a key for each name: DIR/NAME.pem and DIR/NAME.key. A node's certificate must name each host\n" +
			"at which it is reached. DIR/ca.pem and ca.key, the authority that signs them, are made the first time.\n" +
			"The same command renews certificates; running nodes load the new files.",
		Example: "  cartwheelctl certs certs n1=a.example.org n2=b.example.org n3=c.example.org ops\n" +
			"  cartwheeld --tls-ca certs/ca.pem --tls-cert certs/n1.pem --tls-key certs/n1.key \\\n" +
			"    --tls-peer-names n1,n2,n3 --tls-admin-names ops ...",
		Args: cobra.ArbitraryArgs,
		// This command needs no cluster, so it must not read --tls-ca, which may not exist yet.
		PersistentPreRunE: func(*cobra.Command, []string) error { return nil },
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) < 2 {
				return fmt.Errorf("%w: certs takes a directory, and names of nodes or operators", errUsage)
			}
			if days < 1 {
				return fmt.Errorf("%w: --days is %d, want more than 0", errUsage, days)
			}
			return makeCerts(cmd, args[0], args[1:], days)
		},
	}
	cmd.Flags().IntVar(&days, "days", days, "how long the certificates are valid")
	return cmd
}

func makeCerts(cmd *cobra.Command, dir string, names []string, days int) error {
	for _, arg := range names {
		name, _, _ := strings.Cut(arg, "=")
		if err := credentials.CheckIssue(dir, name); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}

	now := time.Now()
	from := now.Add(-time.Hour) // other machines' clocks may be behind
	a, err := credentials.OpenAuthority(dir, rand.Reader, credentials.Period{
		From: from, Until: now.AddDate(caValidityYears, 0, 0),
	})
	if err != nil {
		return err
	}

	for _, arg := range names {
		name, hosts, _ := strings.Cut(arg, "=")
		files, err := a.Issue(name, strings.FieldsFunc(hosts, func(c rune) bool {
			return c == ','
		}), credentials.Period{From: from, Until: now.AddDate(0, 0, days)})
		if err != nil {
			return err
		}
		cmd.Printf("--tls-ca %s --tls-cert %s --tls-key %s\n", files.CA, files.Cert, files.Key)
	}

	cmd.Printf("keep %s away from the nodes: anyone who has it can issue certificates\n", filepath.Join(dir, "ca.key"))
	return nil
}
