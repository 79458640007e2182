package io.github.gestadb.tests.values;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.annotation.JsonAnyGetter;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonValue;
import com.google.protobuf.Timestamp;
import io.github.gestadb.ErrorCode;
import io.github.gestadb.GestaException;
import io.github.gestadb.Startup;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.junit.jupiter.api.Test;

class UnstoredFieldsTest {
    static class Account {
        public int balance;
        boolean closed;
    }

    static class Savings extends Account {}

    record Bank(Map<String, List<Optional<Account>>> accounts) {}

    sealed interface Step {}

    static final class Review implements Step {
        final List<String> notes = new ArrayList<>();
    }

    record Workflow(Optional<Step> step) {}

    static class Code {
        String text = "";

        @JsonValue
        String json() {
            return text;
        }
    }

    static class Storable {
        public List<Storable> children = List.of();
        public List<Code> codes = List.of();
        final Lock lock = new ReentrantLock();
        final Map<String, String> rest = new HashMap<>();
        transient int total;
        boolean open;

        @JsonProperty
        int annotated;

        @JsonIgnore
        int ignored;

        public boolean isOpen() {
            return open;
        }

        @JsonAnyGetter
        Map<String, String> others() {
            return rest;
        }
    }

    @Test
    void startRefusesAFieldThatHasNoValueYet() {
        assertRefused(new Account(), "Account.closed");
        assertRefused(new Savings(), "Account.closed");
        assertRefused(new Bank(Map.of()), "Account.closed");
        assertRefused(new Workflow(Optional.empty()), "Review.notes");
    }

    @Test
    void startAcceptsFieldsThatLoseNoData() {
        for (Object state : List.of(new Storable(), Timestamp.getDefaultInstance(), 0L)) {
            assertDoesNotThrow(() -> Startup.of("service", Handler.kind(() -> state)));
        }
    }

    @Test
    void theClassStillWorksWithoutStart() {
        var account = new Account();
        account.balance = 7;
        assertEquals(7, Handler.reload(Account::new, account).balance);
    }

    private static void assertRefused(Object state, String field) {
        var kind = Handler.kind(() -> state);
        var error = assertThrows(GestaException.class, () -> Startup.of("service", kind));
        assertEquals(ErrorCode.INVALID, error.code());
        assertTrue(error.toString().contains(field + "; add @JsonProperty"), error.toString());
    }
}
