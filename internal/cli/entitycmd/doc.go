// Package entitycmd implements the commands for entities and their handlers: send, state, entities, timers, actions and
// conform.
package entitycmd
