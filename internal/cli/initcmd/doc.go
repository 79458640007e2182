// Package initcmd implements "gesta init", which writes a project from a template in examples/starter.
//
// The command overwrites nothing and runs nothing. The SDKs are not published, so a project names them by path or by
// git URL, and never by a name alone, which a stranger could register. source.go parses that source, and each
// language's file turns it into the project's dependencies.
package initcmd
