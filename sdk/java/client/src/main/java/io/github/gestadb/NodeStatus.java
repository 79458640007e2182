package io.github.gestadb;

import java.util.List;

/** The status of the node that answered. {@code reasons} explains why it is not ready, or lists warnings. */
public record NodeStatus(String nodeId, String clusterId, String version, boolean ready, List<String> reasons) {}
