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
Dockerfile, a Go main package or Cargo.toml. Values that it has inferred are marked as guesses. What
only you know, such as the consistency model, has the value FILL_IN, and the file is refused until
you have replaced that. Run init again to list the lines that are left.

The target file also says how to call the store: through the gRPC service in a .proto file, through
the S3 API or Redis's commands, or else through HTTP requests. For any other protocol, pass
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
	a.printLinesToReview("Fill in these lines of "+r.Target+":", r.Unfilled)
	a.printLinesToReview("Check these guesses in "+r.Target+":", r.Guesses)
	if r.Client != "" {
		a.print("\nChange do() in %s so that it calls your store. If your store returns siblings, start from", r.Client)
		a.print("docs/examples/siblings_client.py in cartwheel's manual instead.")
	}

	program, target := cmp.Or(programName(os.Args[0]), "cartwheel"), ""
	if r.Target != scaffold.TargetFile {
		target = " --target " + plaintext.ShellWord(r.Target)
	}
	a.print("\nAdd the folder \"results\" to .gitignore and .dockerignore. Then run:")
	a.print("  %s client check%s", program, target)
	a.print("  %s test%s", program, target)
}

func (a *app) printLinesToReview(heading string, lines []scaffold.Line) {
	if len(lines) > 0 {
		a.print("\n%s", heading)
	}
	for _, line := range lines {
		a.print("  %2d  %s\n        %s", line.Number, line.Field, line.Comment)
	}
}
