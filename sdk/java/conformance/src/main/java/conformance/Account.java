package conformance;

import static java.util.Objects.requireNonNull;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.github.gestadb.Action;
import io.github.gestadb.ActionFailure;
import io.github.gestadb.CommandContext;
import io.github.gestadb.Decision;
import io.github.gestadb.Entity;
import io.github.gestadb.RejectedException;
import io.github.gestadb.StoredAs;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;

/** The kind of the conformance scripts, including the commands that make a handler fail. */
record Account(String owner, long limit, long balance, Map<String, Long> holds) {
    sealed interface Command {}

    record Open(String owner, OptionalLong limit) implements Command {}

    record Deposit(long amount) implements Command {}

    record Withdraw(long amount) implements Command {}

    record Hold(String id, long amount) implements Command {}

    record Capture(String id) implements Command {}

    record Release(String id) implements Command {}

    record Close() implements Command {}

    record DepositEach(List<Long> amounts) implements Command {}

    record Crash(String in) implements Command {}

    record Annotate(
            @JsonProperty("note.text") String note,
            Map<String, String> labels,
            Map<String, Deposit> limits,
            List<Deposit> lines)
            implements Command {}

    record Transfer(String to, long amount) implements Command {}

    record TransferFailed(ActionFailure failure) implements Command {}

    record Schedule(
            String name,
            long amount,
            @JsonProperty("after_ms") long afterMillis,
            Optional<String> to) implements Command {}

    record Unschedule(List<String> names) implements Command {}

    sealed interface Event {}

    @StoredAs(value = "Opened", version = 1)
    record OpenedV1(String owner) implements Event {}

    @StoredAs(version = 2)
    record Opened(String owner, long limit) implements Event {}

    record Deposited(long amount) implements Event {}

    record Withdrawn(long amount) implements Event {}

    record Held(String id, long amount) implements Event {}

    record Captured(String id) implements Event {}

    record Released(String id) implements Event {}

    record Closed() implements Event {}

    record Crashed() implements Event {}

    record TransferReturned(String to, String code) implements Event {}

    record Scheduled(String name) implements Event {}

    record Unscheduled(String name) implements Event {}

    record Balance(long balance, long available) {}

    static final Entity<Account, Command, Event> ENTITY = Entity.builder(
                    "account", Account.class, Command.class, Event.class)
            .initial(() -> new Account("", 0, 0, Map.of()))
            .stateVersion(1)
            .sends("account")
            .decide(Account::decide)
            .fold(Account::fold)
            .build();

    private Decision<? extends Event> decide(Command command, CommandContext context) {
        return switch (command) {
            case Open open -> {
                long overdraft = open.limit().orElse(0);
                require(owner.isEmpty(), "already_open");
                require(!open.owner().isEmpty() && overdraft >= 0, "invalid_owner");
                yield withBalance(new Opened(open.owner(), overdraft));
            }
            case DepositEach(var amounts) ->
                Decision.acceptAll(amounts.stream().map(Deposited::new).toList());
            case Annotate annotate -> Decision.reply(annotate.note());
            case Crash crash -> {
                if (crash.in().equals("decide")) {
                    throw new IllegalStateException("crashed in decide");
                }
                yield Decision.accept(new Deposited(1), new Crashed());
            }
            case TransferFailed(var failure) -> Decision.accept(new TransferReturned(failure.key(), failure.code()));
            case Schedule schedule -> {
                var deposit = ENTITY.command(schedule.to().orElse(context.key()), new Deposit(schedule.amount()));
                var timer = Action.timer(schedule.name(), context.now().plusMillis(schedule.afterMillis()), deposit);
                yield Decision.accept(new Scheduled(schedule.name())).withActions(timer);
            }
            case Unschedule(var names) ->
                Decision.acceptAll(names.stream().map(Unscheduled::new).toList())
                        .withActions(names.stream().map(Action::cancel).toArray(Action[]::new));
            default -> decideWhileOpen(command, context);
        };
    }

    private Decision<? extends Event> decideWhileOpen(Command command, CommandContext context) {
        require(!owner.isEmpty(), "not_open");
        return switch (command) {
            case Deposit(long amount) -> {
                require(amount > 0, "invalid_amount");
                yield withBalance(new Deposited(amount));
            }
            case Withdraw(long amount) -> ifAvailable(amount, withBalance(new Withdrawn(amount)));
            case Hold(String id, long amount) -> {
                require(!holds.containsKey(id), "hold_exists");
                yield ifAvailable(amount, withBalance(new Held(id, amount)));
            }
            case Capture(String id) -> {
                require(holds.containsKey(id), "unknown_hold");
                yield withBalance(new Captured(id));
            }
            case Release(String id) -> {
                require(holds.containsKey(id), "unknown_hold");
                yield withBalance(new Released(id));
            }
            case Transfer(String to, long amount) -> {
                var deposit = ENTITY.command(to, new Deposit(amount)).withMetadata("from", context.key());
                var send = Action.send(deposit).onFailure(TransferFailed.class);
                yield ifAvailable(amount, Decision.accept(new Withdrawn(amount)).withActions(send));
            }
            default -> { // Close
                require(balance == 0 && holds.isEmpty(), "not_empty");
                yield Decision.accept(new Closed()).andDelete();
            }
        };
    }

    private Account fold(Event event) {
        var nextHolds = new HashMap<>(holds);
        long change = 0;
        switch (event) {
            case OpenedV1 opened -> {
                return fold(new Opened(opened.owner(), 0));
            }
            case Opened opened -> {
                return new Account(opened.owner(), opened.limit(), balance, holds);
            }
            case Deposited(long amount) -> change = amount;
            case Withdrawn(long amount) -> change = -amount;
            case Held(String id, long amount) -> nextHolds.put(id, amount);
            case Captured(String id) -> change = -requireNonNull(nextHolds.remove(id));
            case Released(String id) -> nextHolds.remove(id);
            case Crashed _ -> throw new IllegalStateException("crashed in fold");
            case Closed _, TransferReturned _, Scheduled _, Unscheduled _ -> {}
        }
        return new Account(owner, limit, balance + change, Map.copyOf(nextHolds));
    }

    private long available() {
        return balance + limit - holds.values().stream().reduce(0L, Long::sum);
    }

    private Decision<Event> withBalance(Event event) {
        Account next = fold(event);
        return Decision.accept(event).withReply(new Balance(next.balance(), next.available()));
    }

    private Decision<? extends Event> ifAvailable(long amount, Decision<? extends Event> decision) {
        require(amount > 0, "invalid_amount");
        var details = Map.of("available", Long.toString(available()));
        return amount <= available() ? decision : Decision.reject("insufficient_funds", "too much", details);
    }

    private static void require(boolean condition, String code) {
        if (!condition) {
            throw new RejectedException(code, "cannot execute the command");
        }
    }
}
