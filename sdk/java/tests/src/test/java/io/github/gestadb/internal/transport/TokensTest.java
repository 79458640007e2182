package io.github.gestadb.internal.transport;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;

class TokensTest {
    @Test
    void waitsForASlowSourceOnlyAfterARejection() {
        var source = new LinkedBlockingQueue<String>();
        var tokens = new Tokens(source::take, "", 0);
        var initial = tokens.current();
        source.add("first");
        assertEquals("first", initial.join());
        assertEquals("first", tokens.current().getNow("waiting"));

        tokens.expire("first");
        var renewed = tokens.current();
        assertFalse(renewed.isDone());
        source.add("second");
        assertEquals("second", renewed.join());
    }
}
