package bench;

import com.zaxxer.hikari.HikariDataSource;
import io.github.gestadb.Decision;
import io.github.gestadb.Entity;
import io.github.gestadb.GestaClient;
import io.github.gestadb.Worker;
import java.net.URI;
import java.sql.SQLException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.LongAdder;
import tools.jackson.databind.json.JsonMapper;

/**
 * One application, written for Gesta and for PostgreSQL. {@code bench/run --only java} runs and verifies it.
 * Each caller is a thread that waits for one call before it makes the next, and every call stores one event durably.
 */
public final class Application {
    record Deposit(long amount, String note) {}

    record Deposited(long amount, String note) {}

    record Account(long balance) {}

    /** Makes one call, given the caller's stream and the number of its calls. */
    private interface Work {
        void call(String stream, long number) throws SQLException;
    }

    private static final int POOL_SIZE = 32;
    private static final String NOTE = "x".repeat(200);
    private static final String LOCK = "select version, balance from accounts where id = ? for update";
    private static final String INSERT =
            "insert into events (stream, version, type, data) values (?, ?, 'Deposited', ?)";
    private static final String UPDATE = "update accounts set version = ?, balance = ? where id = ?";

    private static final Entity<Account, Deposit, Deposited> ACCOUNTS = Entity.builder(
                    "accounts", Account.class, Deposit.class, Deposited.class)
            .initial(() -> new Account(0))
            .decide((account, deposit, context) -> Decision.accept(new Deposited(deposit.amount(), deposit.note())))
            .fold((account, event) -> new Account(account.balance() + event.amount()))
            .build();

    private final List<String> args;

    private Application(List<String> args) {
        this.args = args;
    }

    public static void main(String[] args) throws InterruptedException, ExecutionException {
        new Application(List.of(args)).run();
    }

    private void run() throws InterruptedException, ExecutionException {
        boolean commands = args.contains("commands");
        if (args.contains("--postgres")) {
            try (HikariDataSource pool = pool(URI.create(flag("--postgres")), commands)) {
                measure((stream, number) -> {
                    try (var connection = pool.getConnection()) {
                        if (commands) {
                            deposit(connection);
                        } else {
                            insert(connection, stream, number);
                        }
                    }
                });
            }
            return;
        }
        try (GestaClient gesta = GestaClient.builder().addresses(flag("--addr")).build()) {
            if (args.contains("handler")) {
                Worker handler = gesta.serve("accounts", ACCOUNTS);
                System.out.println("ready");
                handler.termination().get();
            } else if (commands) {
                measure((stream, number) -> gesta.execute(ACCOUNTS, Integer.toString(account()), new Deposit(1, NOTE)));
            } else {
                measure((stream, number) -> gesta.append("appends", stream, new Deposited(1, NOTE)));
            }
        }
    }

    private HikariDataSource pool(URI url, boolean transactions) {
        var pool = new HikariDataSource();
        String[] user = url.getUserInfo().split(":", 2);
        pool.setJdbcUrl("jdbc:postgresql://" + url.getHost() + ":" + url.getPort() + url.getPath());
        pool.setUsername(user[0]);
        pool.setPassword(user.length > 1 ? user[1] : "");
        pool.setMaximumPoolSize(Math.min(callers(), POOL_SIZE));
        pool.setAutoCommit(!transactions);
        return pool;
    }

    private static void deposit(java.sql.Connection connection) throws SQLException {
        int account = account();
        try (var lock = connection.prepareStatement(LOCK);
                var update = connection.prepareStatement(UPDATE)) {
            lock.setInt(1, account);
            var row = lock.executeQuery();
            row.next();
            long version = row.getLong(1) + 1;
            insert(connection, "account-" + account, version);
            update.setLong(1, version);
            update.setLong(2, row.getLong(2) + 1);
            update.setInt(3, account);
            update.executeUpdate();
            connection.commit();
        }
    }

    private static void insert(java.sql.Connection connection, String stream, long version) throws SQLException {
        try (var insert = connection.prepareStatement(INSERT)) {
            insert.setString(1, stream);
            insert.setLong(2, version);
            insert.setBytes(3, JsonMapper.shared().writeValueAsBytes(new Deposited(1, NOTE)));
            insert.executeUpdate();
        }
    }

    private void measure(Work work) throws InterruptedException, ExecutionException {
        double seconds = Double.parseDouble(flag("--duration"));
        long start = System.nanoTime() + (long) (Double.parseDouble(flag("--warmup")) * 1e9);
        long end = start + (long) (seconds * 1e9);
        var measured = new LongAdder();
        Callable<Long> caller = () -> {
            String stream = UUID.randomUUID().toString();
            for (long number = 1; ; number++) {
                work.call(stream, number);
                long now = System.nanoTime();
                if (now >= end) {
                    return number;
                }
                if (now >= start) {
                    measured.increment();
                }
            }
        };
        ExecutorService threads = Executors.newCachedThreadPool();
        List<Future<Long>> counts = threads.invokeAll(Collections.nCopies(callers(), caller));
        threads.shutdown();
        long acknowledged = 0;
        for (Future<Long> count : counts) {
            acknowledged += count.get();
        }
        var result = Map.of("rate", measured.doubleValue() / seconds, "acknowledged", acknowledged);
        System.out.println(JsonMapper.shared().writeValueAsString(result));
    }

    private static int account() {
        return ThreadLocalRandom.current().nextInt(1000);
    }

    private int callers() {
        return Integer.parseInt(flag("--callers"));
    }

    private String flag(String name) {
        if (!args.contains(name)) {
            throw new IllegalArgumentException(name + " is required");
        }
        return args.get(args.indexOf(name) + 1);
    }
}
