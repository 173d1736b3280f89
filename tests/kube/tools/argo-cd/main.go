// Argo CD's application controller and repository server. Its own main package also links the API server and the UI.
package main

import (
	"log"

	controller "github.com/argoproj/argo-cd/v3/cmd/argocd-application-controller/commands"
	repository "github.com/argoproj/argo-cd/v3/cmd/argocd-repo-server/commands"
	"github.com/spf13/cobra"
)

func main() {
	root := cobra.Command{Use: "argo-cd"}
	root.AddCommand(controller.NewCommand(), repository.NewCommand())
	if err := root.Execute(); err != nil {
		log.Fatal(err)
	}
}
