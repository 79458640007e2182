package recipes;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.github.gestadb.GestaClient;
import io.github.gestadb.Query;
import io.github.gestadb.RejectedException;
import io.github.gestadb.Startup;
import io.github.gestadb.Verdict;
import io.github.gestadb.test.GestaExtension;
import io.github.gestadb.test.GestaNode;
import io.github.gestadb.test.Scenario;
import io.github.gestadb.test.World;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(GestaExtension.class)
class RecipesTest {
    private static final String RESOURCES = """
            {kind: subscription, name: statements, topic: wallet}
            ---
            {kind: ownership, name: member, topics: [{topic: wallet, owners: [key]}]}
            """;

    @Test
    void runsTheSaga() {
        var world = new World(Order.ENTITY, Wallet.ENTITY);
        world.execute(Wallet.ENTITY, "ann", new Wallet.Add(50));
        world.pause(Wallet.ENTITY);
        world.execute(Order.ENTITY, "late", new Order.Place("ann", 30));
        world.advance(Duration.ofMinutes(15));
        world.resume(Wallet.ENTITY);
        world.execute(Order.ENTITY, "first", new Order.Place("ann", 30));
        world.execute(Order.ENTITY, "second", new Order.Place("ann", 30));
        world.deliverCanceled(Order.ENTITY, "first", "deadline");
        var orders = Stream.of("late", "first", "second").map(key -> world.state(Order.ENTITY, key));
        assertEquals(
                List.of("refunded", "paid", "failed"), orders.map(Order::status).toList());
        assertEquals(new Wallet(20), world.state(Wallet.ENTITY, "ann"));
        for (var key : List.of("late", "first")) { // a repeated confirmation refunds nothing
            world.execute(Order.ENTITY, key, new Order.Charged());
            assertEquals(new Wallet(20), world.state(Wallet.ENTITY, "ann"));
        }
    }

    @Test
    void readsAnOldEvent() {
        Scenario.given(Member.ENTITY, new Member.EmailSetV0("a@example.com"))
                .when(new Member.SetEmail("b@example.com"))
                .thenEvents(new Member.EmailSet("b@example.com"));
    }

    @Test
    void runsOnARealNode(GestaNode node) {
        var startup = Startup.of("recipes", Wallet.ENTITY, Order.ENTITY, Member.ENTITY);
        try (GestaClient gesta = node.clientBuilder().start(startup.withResources(RESOURCES))) {
            runRecipes(gesta);
        }
    }

    private static void runRecipes(GestaClient gesta) {
        var recipes = new Recipes(gesta);
        var latest = new AtomicLong();
        gesta.consume("statements", 1, event -> {
            latest.set(event.revision());
            return Verdict.ack();
        });
        recipes.topUp("ann", 50);
        assertEquals(1, latest.get());

        recipes.transfer("ann", "bob", 30, "t-1");
        recipes.transfer("ann", "bob", 30, "t-1"); // a retry
        assertThrows(RejectedException.class, () -> recipes.transfer("ann", "bob", 30, "t-2"));
        assertEquals(new Wallet(30), gesta.state(Wallet.ENTITY, "bob").state());

        recipes.forget("ann");
        var wallets = Query.sql("select distinct key from events where topic = 'wallet' and type = 'Added'")
                .as(String.class);
        await().atMost(Duration.ofMinutes(2))
                .until(() -> gesta.query(wallets).rows().equals(List.of("bob")));
    }
}
