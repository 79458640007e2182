package recipes;

import io.github.gestadb.EraseOptions;
import io.github.gestadb.GestaClient;
import io.github.gestadb.OwnerErasure;
import java.util.List;

/** The calls that the recipes make. */
record Recipes(GestaClient gesta) {
    /** Moves money between two wallets atomically. */
    void transfer(String from, String to, long amount, String requestId) {
        var debit = Wallet.ENTITY.command(from, new Wallet.Add(-amount));
        var credit = Wallet.ENTITY.command(to, new Wallet.Add(amount));
        gesta.transact(requestId, List.of(debit, credit));
    }

    /** Adds money, and returns when the subscription "statements" has delivered the write. */
    void topUp(String key, long amount) {
        var write = gesta.execute(Wallet.ENTITY, key, new Wallet.Add(amount));
        gesta.awaitSubscription("statements", write);
    }

    /** Erases all streams of a member. */
    OwnerErasure forget(String member) {
        return gesta.eraseOwner("member", member, EraseOptions.DEFAULT);
    }
}
