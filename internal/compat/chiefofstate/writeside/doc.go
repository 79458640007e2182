// Package writeside serves Chief of State's client API over gRPC and HTTP. Clients send commands to entities, read
// their states and subscribe to their events. The application's write handler decides the commands, through package
// decide.
//
// Start reading at [WriteSide], which holds the logic shared by both protocols.
package writeside
