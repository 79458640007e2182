# Used by `make generate`, with the plugins from tools/go.mod in PATH. The output is committed at each file's go_package path.
version: v2
plugins:
  - local: protoc-gen-go
    out: .
    opt: module=github.com/gesta-db/gesta
  - local: protoc-gen-go-grpc
    out: .
    opt: module=github.com/gesta-db/gesta
