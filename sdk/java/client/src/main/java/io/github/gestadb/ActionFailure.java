package io.github.gestadb;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import java.util.Map;

/**
 * Describes an action whose command was not accepted.
 *
 * @param name the timer's name, or an empty string
 * @param kind the target's kind
 * @param outcome rejected, gone or abandoned
 * @param code the code of the rejection, or else the outcome
 */
public record ActionFailure(
        @JsonProperty("action_id") String actionId,
        @JsonSetter(nulls = Nulls.AS_EMPTY) String name,
        String kind,
        String key,
        String command,
        String outcome,
        @JsonSetter(nulls = Nulls.AS_EMPTY) String code,
        @JsonSetter(nulls = Nulls.AS_EMPTY) String message,
        @JsonSetter(nulls = Nulls.AS_EMPTY) Map<String, String> details) {}
