package io.github.gestadb;

import java.time.Instant;
import java.util.Map;

/**
 * What a decider knows about a command, apart from its data.
 *
 * @param command the command's name
 * @param revision the revision of the state on which the command is decided
 * @param now the time at which the server received the command; use it instead of the clock
 */
public record CommandContext(
        String kind, String key, String command, String id, long revision, Map<String, String> metadata, Instant now) {}
