package main

import (
	"cmp"
	"os"

	"github.com/spf13/cobra"

	"cartwheel/harness/target/scaffold"
	"cartwheel/internal/plaintext"
)

func (a *app) initCommand() *cobra.Command {
	var o scaffold.Options
	c := &cobra.Command{
		Use:   "init [DIRECTORY]",
		Short: "Write a target file and a nightly workflow for your store",
		Long: `Writes cartwheel.yaml, and .github/workflows/cartwheel.yml at the root of the repository. The
target file has what the project states in a compose file with several nodes, or else in a
Dockerfile, a Go main package or Cargo.toml. Other values are marked as guesses. If init cannot tell
how nodes find each other, it adds a line "todo", and the file is refused until you have done that.

The target file also says how to call the store: through the gRPC service in a .proto file, through
the S3 API, or else through HTTP requests that you correct. For any other protocol, pass
--client-program.

A store that needs a runtime, such as Java, Python or Elixir, needs a Dockerfile or an image.
For a Rust project without a Dockerfile, init also writes cartwheel.Dockerfile and .dockerignore.

No file is overwritten. If a file of the project already has the name of the client or of the
workflow, the new file gets another name.`,
		Args: withUsageError(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			r, err := scaffold.Write(cmd.Context(), append(args, ".")[0], o, func(path string, kept bool) {
				if kept {
					a.print("kept %s, which exists", path)
				} else {
					a.print("wrote %s", path)
				}
			})
			if err != nil {
				return err
			}

			a.printNextStepsAfterInit(r)
			return nil
		},
	}

	c.Flags().BoolVar(&o.ClientProgram, "client-program", false,
		"write a client program to edit: client.py, or in a Go module client.go")
	return c
}

func (a *app) printNextStepsAfterInit(r scaffold.Result) {
	a.print("next:")
	if r.Gap != "" {
		a.print("- %s is not finished: %s.", r.Target, r.Gap)
		a.print(`  Then delete its line "todo". docs/guides/YOUR-STORE.md has examples.`)
	}
	if len(r.Guesses) > 0 {
		a.print("- these lines of %s are guesses; correct them where necessary:", r.Target)
	}
	for _, line := range r.Guesses {
		a.print("    %s", line)
	}

	a.print("- set \"promises\" in %s to the consistency model of your store", r.Target)
	if r.Client != "" {
		a.print("- change do() in %s so that it calls your store; the field \"client\" must name that file.", r.Client)
		a.print("  If your store has vector clocks and returns siblings, start from the")
		a.print("  example docs/examples/siblings_client.py in cartwheel's manual instead.")
	}

	program, target := cmp.Or(programName(os.Args[0]), "cartwheel"), plaintext.ShellWord(r.Target)
	a.print("- add the folder \"results\" to .gitignore and .dockerignore")
	a.print("- check the client and the cluster, and run a first test:")
	a.print("    %s client check --target %s", program, target)
	a.print("    %s test --target %s", program, target)
}
