// Package deploy checks the Helm chart, the Dockerfile and the Compose file against Helm, Kubernetes, Compose and
// Gesta. It contains only tests. They are in a separate module because their dependencies are larger than Gesta itself.
//
// The tests need neither Docker nor a Kubernetes cluster. Helm's library lints and renders the chart, and the output is
// decoded strictly into the Kubernetes API types. Compose's library loads the Compose file. BuildKit's parser reads the
// Dockerfile, and its build command is run. The tests cannot show that an image builds or that a cluster accepts the
// objects.
package deploy
