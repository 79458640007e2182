// This directory has no Go code. The file keeps Go tools out of node_modules, where some packages include Go sources.
module github.com/gesta-db/gesta/sdk/typescript

go 1.27.0
