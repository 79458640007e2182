package io.github.gestadb.tests;

import static org.junit.jupiter.api.Assertions.assertThrows;

import io.github.gestadb.Action;
import io.github.gestadb.Decision;
import io.github.gestadb.Entity;
import io.github.gestadb.GestaException;
import io.github.gestadb.test.Scenario;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

class TestKitTest {
    record Cart(List<String> items) {}

    record Item(String name) {}

    @Test
    void assertsDecisions() {
        var then = Scenario.given(Counter.kind("c"), new Counter.Added(1)).when(new Counter.Add(2));
        then.thenEvents(new Counter.Added(2))
                .thenReply(3)
                .thenState(new Counter(3))
                .thenActions();
        then.and().when(new Counter.Add(-4)).thenRejected("negative");
        List<Executable> wrong = List.of(
                then::thenEvents,
                then::thenDeleted,
                then::thenDeferred,
                () -> then.thenReply(4),
                () -> then.thenRejected("negative"),
                () -> then.thenState(new Counter(1)),
                () -> then.thenActions(Action.cancel("x")));
        wrong.forEach(assertion -> assertThrows(AssertionError.class, assertion));
    }

    @Test
    void detectsFaultyDeciders() {
        var calls = new AtomicInteger();
        assertThrows(AssertionError.class, () -> run((cart, item, context) -> Decision.reply(calls.incrementAndGet())));
        assertThrows(
                IllegalStateException.class,
                () -> run((cart, item, context) -> Decision.reply(cart.items().add("x"))));
        assertThrows(
                AssertionError.class,
                () -> run((cart, item, context) -> Decision.accept(item).withActions(Action.send(item))));
        run((cart, item, context) -> Decision.accept(item));
    }

    @Test
    void requiresAFunctionForEachClass() {
        var partial = Entity.builder("c", Counter.class, Counter.Command.class, Item.class)
                .initial(() -> new Counter(0))
                .fold((counter, item) -> counter)
                .decide(Counter.Add.class, (counter, add, context) -> Decision.accept());
        assertThrows(GestaException.class, partial::build);
    }

    private static void run(Entity.Decider<Cart, Item, Item> decider) {
        var carts = Entity.builder("cart", Cart.class, Item.class, Item.class)
                .initial(() -> new Cart(new ArrayList<>()))
                .decide(decider)
                .fold((cart, item) -> cart)
                .build();
        Scenario.given(carts).when(new Item("a"));
    }
}
