package conformance;

import io.github.gestadb.EntityService;
import io.github.gestadb.GestaClient;

/** The handler for {@code gesta conform}. */
public final class Handler {
    private Handler() {}

    public static void main(String[] args) {
        GestaClient gesta = GestaClient.create();
        Runtime.getRuntime().addShutdownHook(new Thread(gesta::close));
        gesta.serve(EntityService.of("bank", Account.ENTITY).withBuild("java"));
    }
}
