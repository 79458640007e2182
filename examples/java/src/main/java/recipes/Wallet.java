package recipes;

import io.github.gestadb.Action;
import io.github.gestadb.CommandContext;
import io.github.gestadb.Decision;
import io.github.gestadb.Entity;

/** A balance that is never negative. */
record Wallet(long balance) {
    sealed interface Command {}

    record Add(long amount) implements Command {}

    record Charge(String order, long amount) implements Command {}

    record Added(long amount) {}

    static final Entity<Wallet, Command, Added> ENTITY = Entity.builder(
                    "wallet", Wallet.class, Command.class, Added.class)
            .initial(() -> new Wallet(0))
            .stateVersion(1)
            .sends("order")
            .decide(Add.class, (wallet, add, context) -> wallet.add(add.amount()))
            .decide(Charge.class, Wallet::charge)
            .fold((wallet, added) -> new Wallet(wallet.balance() + added.amount()))
            .build();

    private Decision<Added> charge(Charge charge, CommandContext context) {
        return add(-charge.amount(), Action.send(Order.ENTITY.command(charge.order(), new Order.Charged())));
    }

    private Decision<Added> add(long amount, Action... actions) {
        if (balance + amount < 0) {
            return Decision.reject("insufficient_funds", "the balance is " + balance);
        }
        return Decision.accept(new Added(amount)).withActions(actions);
    }
}
