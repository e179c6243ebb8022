package main

import (
	"cmp"
	"os"

	"github.com/spf13/cobra"

	"cartwheel/harness/suite"
	"cartwheel/internal/scaffold"
)

func (a *app) initCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "init [DIRECTORY]",
		Short: "Write a target file, a client and a nightly workflow for your store",
		Long: `Writes cartwheel.yaml, client.py or in a Go module client.go, and .github/workflows/cartwheel.yml
at the root of the repository. The target file has what the project states in a compose file with
several nodes, or else in a Dockerfile, a Go main package or Cargo.toml. Other values are marked as
guesses. A store that needs a runtime, such as Java, Python or Elixir, needs a Dockerfile or an
image. A project that serves S3 gets the built-in S3 client in place of a client program.
For a Rust project without a Dockerfile, init also writes cartwheel.Dockerfile and .dockerignore.

No file is overwritten. If a file of the project already has the name of the client or of the
workflow, the new file gets another name.`,
		Args: withUsageError(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			r, err := scaffold.Write(cmd.Context(), append(args, ".")[0], func(path string, kept bool) {
				if kept {
					a.print("kept %s, which exists", path)
				} else {
					a.print("wrote %s", path)
				}
			})
			if err != nil {
				return err
			}

			a.print("next:")
			if len(r.Guesses) > 0 {
				a.print("- these lines of %s are guesses; correct them where necessary:", r.Target)
			}

			for _, line := range r.Guesses {
				a.print("    %s", line)
			}

			program, target := cmp.Or(programName(os.Args[0]), "cartwheel"), suite.Quoted(r.Target)
			a.print("- set \"promises\" in %s to the consistency model of your store", r.Target)
			if r.Client != "" {
				a.print("- change do() in %s so that it calls your store, and check the client:", r.Client)
				a.print("    %s client check --target %s", program, target)
				a.print("  If your store has vector clocks and returns siblings, start from the")
				a.print("  example docs/examples/siblings_client.py in cartwheel's manual instead.")
			}

			a.print("- add the folder \"results\" to .gitignore and .dockerignore, and run a first test:")
			a.print("    %s test --target %s", program, target)
			return nil
		},
	}
}
