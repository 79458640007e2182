package bank;

import io.github.gestadb.Action;
import io.github.gestadb.CommandContext;
import io.github.gestadb.Decision;
import io.github.gestadb.Entity;
import io.github.gestadb.RejectedException;
import java.math.BigDecimal;
import java.time.Duration;

/** A bank account. If it receives no deposit within 30 days, it is deleted, which releases its e-mail address. */
record Account(String email, BigDecimal balance, boolean funded) {
    sealed interface Command {}

    record Open(String email) implements Command {}

    record Deposit(BigDecimal amount) implements Command {}

    record Withdraw(BigDecimal amount) implements Command {}

    record Expire() implements Command {}

    sealed interface Event {}

    record Opened(String email) implements Event {}

    record Deposited(BigDecimal amount) implements Event {}

    record Withdrawn(BigDecimal amount) implements Event {}

    static final Duration FUNDING_PERIOD = Duration.ofDays(30);
    static final BigDecimal MAX_AMOUNT = new BigDecimal(1_000_000);

    static final Entity<Account, Command, Event> ENTITY = Entity.builder(
                    "account", Account.class, Command.class, Event.class)
            .initial(() -> new Account("", BigDecimal.ZERO, false))
            .stateVersion(1)
            .sends("account")
            .decide(Open.class, Account::open)
            .decide(Deposit.class, Account::deposit)
            .decide(Withdraw.class, Account::withdraw)
            .decide(Expire.class, Account::expire)
            .fold(Opened.class, (account, opened) -> new Account(opened.email(), account.balance(), false))
            .fold(Deposited.class, (account, event) -> account.plus(event.amount()))
            .fold(
                    Withdrawn.class,
                    (account, event) -> account.plus(event.amount().negate()))
            .build();

    private Decision<Opened> open(Open open, CommandContext context) {
        if (!email.isEmpty()) {
            return Decision.reject("already_open", "the account is already open");
        }
        if (!open.email().contains("@")) {
            return Decision.reject("invalid_email", "an e-mail address needs an @");
        }
        return Decision.accept(new Opened(open.email()))
                .withActions(Action.timer("expiry", context.now().plus(FUNDING_PERIOD), new Expire()));
    }

    private Decision<Deposited> deposit(Deposit deposit, CommandContext context) {
        validate(deposit.amount());
        var decision = Decision.accept(new Deposited(deposit.amount()));
        return funded ? decision : decision.withActions(Action.cancel("expiry"));
    }

    private Decision<Withdrawn> withdraw(Withdraw withdraw, CommandContext context) {
        validate(withdraw.amount());
        if (withdraw.amount().compareTo(balance) > 0) {
            return Decision.reject("insufficient_funds", "the balance is " + balance);
        }
        return Decision.accept(new Withdrawn(withdraw.amount()));
    }

    private Decision<Event> expire(Expire expire, CommandContext context) {
        // The timer may have fired just before the deposit that canceled it.
        return funded ? Decision.accept() : Decision.<Event>accept().andDelete();
    }

    private void validate(BigDecimal amount) {
        if (email.isEmpty()) {
            throw new RejectedException("not_open", "the account is not open");
        }
        if (amount.signum() <= 0 || amount.scale() > 2 || amount.compareTo(MAX_AMOUNT) > 0) {
            throw new RejectedException("invalid_amount", "an amount is 0.01 to " + MAX_AMOUNT + ", in whole cents");
        }
    }

    private Account plus(BigDecimal amount) {
        return new Account(email, balance.add(amount), true);
    }
}
