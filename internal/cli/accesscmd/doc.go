// Package accesscmd implements the commands for authentication and access control: access, tokens, login and whoami.
package accesscmd
