// Package node assembles, runs and shuts down one Gesta server. It is the composition root: it loads the configuration,
// locks the data directory, opens the meta group and the shards, puts the gateway in front of them and the protocol
// servers in front of the gateway, and turns the other packages' listener callbacks into metrics. It links no
// connectors to external systems; the program supplies those as options. It contains no feature logic: a feature's file
// here only calls its constructors, adapts their interfaces and registers its metrics.
//
// Start reading at [Start] and Node.open in node.go. Settings are defined in config.go and fields.go, and listeners in
// listeners.go.
//
// The meta group is the Raft group that stores the cluster's members, topics and resources. The gateway is the
// protocol-independent entry point for requests. Package datadir describes the data directory.
//
// The package guarantees the following:
//   - An invalid configuration is rejected before anything is modified, with an error that names the setting.
//   - No non-loopback address is served without TLS unless insecure is set.
//   - Close drains the node: it rejects new requests, lets in-flight requests finish within the drain timeout, notifies
//     readers that follow the log, and closes the log with a durable marker. A second signal stops the node
//     immediately, which is as safe as a crash.
//   - While free disk space is below min_free_disk, appends fail with no_space and reads continue. Appends resume
//     automatically once space is freed.
package node
