package io.github.gestadb.internal.data;

import tools.jackson.databind.DatabindException;

/** An error that the SDK raises inside Jackson, which adds the path. Its message quotes no value. */
final class Refusal extends DatabindException {
    private static final long serialVersionUID = 1;

    Refusal(String problem) {
        super(problem);
    }
}
