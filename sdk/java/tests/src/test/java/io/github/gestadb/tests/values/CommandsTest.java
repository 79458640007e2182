package io.github.gestadb.tests.values;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import io.github.gestadb.Action;
import io.github.gestadb.Data;
import io.github.gestadb.Decision;
import io.github.gestadb.Entity;
import io.github.gestadb.EntityCommand;
import io.github.gestadb.ErrorCode;
import io.github.gestadb.GestaClient;
import io.github.gestadb.GestaException;
import io.github.gestadb.RejectedException;
import io.github.gestadb.test.GestaExtension;
import io.github.gestadb.test.Scenario;
import io.github.gestadb.test.World;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.IntSummaryStatistics;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;

@ExtendWith(GestaExtension.class)
@Timeout(300)
class CommandsTest {
    @RegisterExtension
    final CapturedLog log = new CapturedLog();

    static final class Wallet {
        static final Map<String, String> CACHE = new ConcurrentHashMap<>();

        public long balance;
        public long[] totals = {0};
        public String[] notes = {"Aa"};
        public Map<Integer, String> recent = Samples.with(new LinkedHashMap<>(16, 0.75f, true), 1, 2);
        transient List<String> seen = new ArrayList<>();
        transient Map<String, String> shared = CACHE;

        String print() {
            return balance + " " + totals[0] + " " + notes[0] + recent.keySet() + seen;
        }
    }

    static final class Pay {
        public final long amount;

        @JsonCreator
        Pay(@JsonProperty("amount") long amount) {
            this.amount = amount;
        }
    }

    record Paid(long amount) {}

    record Schedule() {}

    @Test
    void aRejectionLeavesNoTrace() {
        record Owner(List<Optional<Wallet>> wallets) {
            Wallet wallet() {
                return wallets.get(0).orElseThrow();
            }
        }
        List<Consumer<Wallet>> changes = List.of(
                wallet -> wallet.balance = -1, // has the hash code of 0
                wallet -> wallet.totals[0]++,
                wallet -> wallet.notes[0] = "BB", // has the hash code of "Aa"
                wallet -> assertEquals("value", wallet.recent.get(1)),
                wallet -> wallet.seen.add("x"),
                wallet -> wallet.shared.put("foreign", "kept"));
        for (Consumer<Wallet> change : changes) {
            Handler.assertNoTrace(
                    () -> new Owner(List.of(Optional.of(new Wallet()))),
                    owner -> change.accept(owner.wallet()),
                    owner -> owner.wallet().print(),
                    false);
        }
        assertEquals("kept", Wallet.CACHE.get("foreign"));
    }

    /** A payment of -1 is rejected, -2 fails in decide, -3 fails in fold, and -4 is a guard. Each changes the state. */
    private static Entity<Wallet, Object, Paid> wallets(String kind, Consumer<Wallet> change) {
        return Entity.builder(kind, Wallet.class, Object.class, Paid.class)
                .initial(Wallet::new)
                .sends(kind)
                .decide(Pay.class, (wallet, pay, context) -> {
                    if (pay.amount < 0) {
                        change.accept(wallet);
                    }
                    return switch ((int) pay.amount) {
                        case -1 -> Decision.reject("overdrawn", "no funds");
                        case -2 -> throw new IllegalStateException("decide failed");
                        case -4 -> Decision.accept();
                        default -> Decision.accept(new Paid(pay.amount));
                    };
                })
                .decide(Schedule.class, (wallet, schedule, context) -> {
                    var old = EntityCommand.of(kind, context.key(), "Pay", Data.json("{}"));
                    return Decision.accept(new Paid(1))
                            .withActions(Action.send(old), Action.timer("pay", context.now(), old));
                })
                .fold((wallet, paid) -> {
                    wallet.balance += paid.amount();
                    wallet.totals[0]++;
                    return paid.amount() == -3 ? null : wallet;
                })
                .build();
    }

    @Test
    void otherCommandsSucceedOnTheUnchangedState(GestaClient gesta) {
        var undone = wallets("undone", wallet -> wallet.balance -= 500);
        var reloaded = wallets("reloaded", wallet -> {
            wallet.balance -= 500;
            wallet.seen.add("x");
        });
        gesta.serve("bank", undone, reloaded);
        for (var kind : List.of(undone, reloaded)) {
            var calls = IntStream.range(0, 40)
                    .mapToObj(i -> gesta.async()
                            .execute(kind.command("a", new Pay(i % 2 == 0 ? i : -1)))
                            .handle((outcome, error) -> error == null ? "accepted" : error.getMessage()))
                    .toList();
            for (int i = 0; i < calls.size(); i++) {
                String result = calls.get(i).join();
                assertTrue(result.endsWith(i % 2 == 0 ? "accepted" : "no funds"), i + ": " + result);
            }
            assertThrows(GestaException.class, () -> gesta.execute(kind, "a", new Pay(-2)));
            assertThrows(GestaException.class, () -> gesta.execute(kind, "a", new Pay(-3)));
            for (int amount : List.of(7, -4)) {
                assertThrows(
                        RejectedException.class,
                        () -> gesta.transact(kind.command("a", new Pay(amount)), kind.command("b", new Pay(-1))));
            }
            gesta.transact(kind.command("a", new Pay(-4)), kind.command("a", new Pay(1)));
            assertEquals("381 21 Aa[1, 2][]", gesta.state(kind, "a").state().print());
        }
    }

    @Test
    void onlyANewCommandNeedsItsPrimitives(GestaClient gesta) {
        var kind = wallets("scheduled", wallet -> {});
        var incomplete = EntityCommand.of("scheduled", "a", "Pay", Data.json("{}"));
        gesta.serve("scheduler", kind);
        var error = assertThrows(GestaException.class, () -> gesta.execute(incomplete));
        assertEquals("data.amount", error.details().get("field"));
        gesta.execute(kind, "a", new Schedule());
        gesta.awaitState(kind.state("a"), wallet -> wallet.totals[0] == 3);

        var world = new World(kind);
        assertThrows(GestaException.class, () -> world.transact(incomplete));
        world.execute(kind, "a", new Schedule());
        assertEquals(3, world.events(kind, "a").size());
    }

    static final class Defaults {
        public final long tip;

        @JsonInclude(JsonInclude.Include.NON_DEFAULT)
        public final long fee;

        @JsonCreator
        Defaults(@JsonSetter(nulls = Nulls.AS_EMPTY) long tip, long fee) {
            this.tip = tip;
            this.fee = fee;
        }
    }

    @Test
    void aParameterMayDeclareADefault() {
        assertEquals("decided", Handler.send(Defaults.class, "{}", true).getCode());
    }

    @Test
    void theTestKitReportsAnUndoneChange() {
        var scenario = Scenario.given(wallets("kit", wallet -> wallet.balance--));
        assertThrows(AssertionError.class, () -> scenario.when(new Pay(-1)));
    }

    @Test
    void aRehashedKeyLeavesNoTrace() {
        record Routes(Set<List<Integer>> all) {}
        Consumer<Routes> extend = routes -> {
            List<Integer> route = routes.all().iterator().next();
            routes.all().remove(route);
            route.add(1);
            routes.all().add(route);
        };
        Handler.assertNoTrace(
                () -> new Routes(new HashSet<>(Set.of(new ArrayList<>()))),
                extend,
                routes -> "found: " + routes.all().contains(List.of()),
                false);
    }

    static final class Meter {
        final transient IntSummaryStatistics samples = new IntSummaryStatistics();
    }

    @Test
    void anAccumulatorLeavesNoTrace() {
        Handler.assertNoTrace(Meter::new, meter -> meter.samples.accept(1), meter -> meter.samples.toString(), false);
    }

    @Test
    void refusesInfinityInANewCommand(GestaClient gesta) {
        record Amount(double value) {}
        var gauge = Entity.builder("gauge", Amount.class, Amount.class, Amount.class)
                .initial(() -> new Amount(0))
                .decide(Amount.class, (state, amount, context) -> Decision.accept(amount))
                .fold(Amount.class, (state, amount) -> amount)
                .build();
        gesta.serve("gauges", gauge);
        gesta.execute(gauge, "a", new Amount(1));
        var infinite = new Amount(Double.POSITIVE_INFINITY);
        var error = assertThrows(GestaException.class, () -> gesta.execute(gauge, "a", infinite));
        assertEquals(ErrorCode.INVALID, error.code());
    }

    @Test
    void explainsANanThatFoldComputes(GestaClient gesta) {
        record Amount(double value) {}
        var ratio = Entity.builder("ratio", Amount.class, Amount.class, Amount.class)
                .initial(() -> new Amount(0))
                .decide(Amount.class, (state, amount, context) -> Decision.accept(amount))
                .fold(Amount.class, (state, amount) -> new Amount(state.value() / amount.value()))
                .build();
        gesta.serve("ratios", ratio);
        gesta.execute(ratio, "a", new Amount(1));
        var error = assertThrows(GestaException.class, () -> {
            gesta.execute(ratio, "a", new Amount(0));
            gesta.state(ratio, "a");
        });
        assertTrue(error.getMessage().contains("state.value: NaN cannot be stored"), error.getMessage());
    }

    static final class Ledger {
        public List<Integer> entries = new ArrayList<>(Collections.nCopies(2000, 0));
    }

    record Post(boolean valid) {}

    @Test
    void reloadsALargeStateInsteadOfCheckingEachCommand(GestaClient gesta) {
        var rejections = new AtomicInteger();
        var ledger = Entity.builder("ledger", Ledger.class, Post.class, Post.class)
                .initial(Ledger::new)
                .decide(Post.class, (state, post, context) -> {
                    if (post.valid()) {
                        return Decision.accept(post);
                    }
                    rejections.incrementAndGet();
                    state.entries.clear();
                    return Decision.reject("no", "");
                })
                .fold(Post.class, (state, post) -> {
                    state.entries.add(1);
                    return state;
                })
                .build();
        gesta.serve("ledgers", ledger);
        // Only a task without checkpoints is repeated. Any other reload restarts the count of commands.
        int posted = 0;
        for (int round = 1; rejections.get() < round; round++) {
            assertTrue(round <= 5, "every command took a checkpoint");
            for (int i = 0; i < 110; i++) {
                gesta.execute(ledger, "a", new Post(true));
                posted++;
            }
            assertThrows(RejectedException.class, () -> gesta.execute(ledger, "a", new Post(false)));
            assertEquals(2000 + posted, gesta.state(ledger, "a").state().entries.size());
        }
    }
}
