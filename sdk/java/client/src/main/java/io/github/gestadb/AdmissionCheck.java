package io.github.gestadb;

import com.google.protobuf.Message;
import io.github.gestadb.internal.entity.Definition;
import io.github.gestadb.internal.transport.Call;
import io.github.gestadb.internal.transport.Method;
import io.github.gestadb.v1.ApplyResourcesResponse;
import io.github.gestadb.v1.CheckBuildRequest;
import io.github.gestadb.v1.CheckBuildResponse;
import io.github.gestadb.v1.ListKindsRequest;
import io.github.gestadb.v1.ListKindsResponse;
import io.github.gestadb.v1.ResourceEffect;
import java.util.List;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a build that will be refused from applying its resources, which would break the build that is running.
 *
 * <p>It must never stop a program that works. So a question that the server cannot answer, or that the caller has no
 * permission to ask, counts as passed. A predicted refusal is confirmed by attaching.
 */
final class AdmissionCheck {
    private static final Logger LOG = LoggerFactory.getLogger(AdmissionCheck.class);

    /** A schema converts events only with one of these fields. A plan does not list the fields of a new resource. */
    private static final Pattern MIGRATION = Pattern.compile("\\b(migrate|aliases)\\b");

    private final GestaClient client;
    private final EntityService service;
    private final long began = System.nanoTime();

    AdmissionCheck(GestaClient client, EntityService service) {
        this.client = client;
        this.service = service;
    }

    /** Throws the server's refusal, if applying the resources cannot prevent it. */
    void run(String yaml) {
        if (hasOtherService() || service.entities().stream().anyMatch(entity -> isRefused(entity, yaml))) {
            client.serve(service).close();
        }
    }

    private boolean hasOtherService() {
        var method = Method.of("Handlers/ListKinds", ListKindsResponse.getDefaultInstance());
        List<String> kinds = service.entities().stream().map(Entity::kind).toList();
        try {
            return ask(method, ListKindsRequest.getDefaultInstance()).getKindsList().stream()
                    .filter(kind -> kinds.contains(kind.getName()))
                    .flatMap(kind -> kind.getHandlersList().stream())
                    .anyMatch(handler -> !handler.getService().equals(service.name()));
        } catch (GestaException e) {
            if (e.code() == ErrorCode.UNAVAILABLE) { // Each further call would wait for the cluster again.
                throw e;
            }
            LOG.debug("cannot list the handlers before applying the resources", e);
            return false;
        }
    }

    private boolean isRefused(Entity<?, ?, ?> entity, String yaml) {
        try {
            return !checkBuild(entity).getRefusal().isEmpty() && !mayPreventRefusal(yaml, entity.kind());
        } catch (GestaException e) {
            LOG.debug("cannot check {} before applying the resources", entity, e);
            return e.code() == ErrorCode.INVALID
                    && e.details().getOrDefault("field", "").startsWith("declaration");
        }
    }

    /** Sends no schemas, which an older node would reject in this call. */
    private CheckBuildResponse checkBuild(Entity<?, ?, ?> entity) {
        var method = Method.of("Handlers/CheckBuild", CheckBuildResponse.getDefaultInstance());
        var request = CheckBuildRequest.newBuilder()
                .setKind(entity.kind())
                .setDeclaration(Definition.of(entity).declaration())
                .setDescriptors(Definition.descriptors(service.entities()))
                .build();
        CheckBuildResponse response = ask(method, request);
        while (response.getScanning()
                && System.nanoTime() - began < service.startupTimeout().toNanos()) {
            response = ask(method, request);
        }
        return response;
    }

    private boolean mayPreventRefusal(String yaml, String topic) {
        var method = Method.of("Resources/ApplyResources", ApplyResourcesResponse.getDefaultInstance());
        return ask(method, Calls.apply(yaml, true).request()).getEffectsList().stream()
                .anyMatch(effect -> affectsAdmission(effect, topic, yaml));
    }

    /** A schema can migrate the stored events, and a retention policy can require a state version. */
    private static boolean affectsAdmission(ResourceEffect effect, String topic, String yaml) {
        return switch (effect.getKind()) {
            case "schema" ->
                !effect.getAction().equals("unchanged")
                        && MIGRATION.matcher(yaml).find();
            case "topic" ->
                effect.getName().equals(topic)
                        && effect.getDifferencesList().stream()
                                .anyMatch(change -> change.getField().startsWith("keep"));
            default -> false;
        };
    }

    private <R extends Message> R ask(Method<R> method, Message request) {
        return client.invocation(Call.of(Call.Effect.READ, method, request, response -> response))
                .await();
    }
}
