package bank;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.gestadb.test.GestaExtension;
import io.github.gestadb.test.GestaNode;
import io.github.gestadb.test.Scenario;
import io.github.gestadb.test.World;
import java.math.BigDecimal;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.boot.SpringApplication;

@ExtendWith(GestaExtension.class)
class BankTest {
    @Test
    void refusesAnOverdraft() {
        Scenario.given(Account.ENTITY, new Account.Opened("ann@example.com"), new Account.Deposited(BigDecimal.ONE))
                .when(new Account.Withdraw(BigDecimal.TEN))
                .thenRejected("insufficient_funds");
    }

    @Test
    void keepsAnAccountThatWasFundedAsItsTimerFired() {
        var world = new World(Account.ENTITY);
        world.execute(Account.ENTITY, "ann", new Account.Open("ann@example.com"));
        world.execute(Account.ENTITY, "ann", new Account.Deposit(BigDecimal.TEN));
        world.deliverCanceled(Account.ENTITY, "ann", "expiry");
        assertEquals(BigDecimal.TEN, world.state(Account.ENTITY, "ann").balance());
    }

    @Test
    void runsOnARealNode(GestaNode node) throws Exception {
        try (var app = SpringApplication.run(
                BankApplication.class, "--gesta.addr=" + node.address(), "--gesta.timeout=1m", "--server.port=0")) {
            String url = "http://127.0.0.1:" + app.getEnvironment().getProperty("local.server.port");
            put(200, url + "/accounts/ann", "{'email': 'ann@example.com'}");
            put(200, url + "/accounts/bob", "{'email': 'bob@example.com'}");
            put(200, url + "/accounts/cy", "{'email': 'cy@example.com'}");
            put(422, url + "/accounts/dee", "{'email': 'CY@example.com'}");
            put(400, url + "/accounts/dee", "{}");
            put(200, url + "/accounts/ann/deposits/d-1", "{'amount': 100.10}");
            put(200, url + "/transfers/t-1", "{'from': 'ann', 'to': 'bob', 'amount': 9.05}");
            put(200, url + "/transfers/t-1", "{'from': 'ann', 'to': 'bob', 'amount': 9.05}");
            put(422, url + "/transfers/t-2", "{'from': 'ann', 'to': 'nobody', 'amount': 1}");
            node.advance(Account.FUNDING_PERIOD);
            put(200, url + "/accounts/dee", "{'email': 'CY@example.com'}");

            var balances =
                    app.getBean(BankController.class).largest().stream().map(row -> row.key() + " " + row.balance());
            assertEquals(List.of("ann 91.05", "bob 9.05", "dee 0"), balances.toList());
        }
    }

    private static void put(int status, String url, String json) throws Exception {
        var request = HttpRequest.newBuilder(URI.create(url))
                .header("Content-Type", "application/json")
                .PUT(HttpRequest.BodyPublishers.ofString(json.replace('\'', '"')));
        var response = HttpClient.newHttpClient().send(request.build(), HttpResponse.BodyHandlers.ofString());
        assertEquals(status, response.statusCode(), response.body());
    }
}
