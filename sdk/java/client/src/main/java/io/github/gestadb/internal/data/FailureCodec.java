package io.github.gestadb.internal.data;

import com.google.protobuf.ByteString;
import io.github.gestadb.ActionFailure;
import io.github.gestadb.v1.CommandFields;
import io.github.gestadb.v1.Payload;
import java.lang.reflect.Constructor;
import java.util.List;

/** Encodes a failure command, which is a record with a single {@link ActionFailure}, as that failure. */
public final class FailureCodec extends Codec<Object> {
    private final Codec<ActionFailure> failures = Codec.of(ActionFailure.class);
    private final Class<?> type;

    FailureCodec(Class<?> type) {
        this.type = type;
    }

    public static boolean appliesTo(Class<?> type) {
        List<Types.Member> members = Types.members(type);
        return members.size() == 1 && members.get(0).field().getType() == ActionFailure.class;
    }

    @Override
    public Encoded<Object> encode(String root, Object value) {
        try {
            var failure = (ActionFailure) Types.members(type).get(0).field().get(value);
            return new Encoded<>(failures.encode(root, failure).payload(), value, true);
        } catch (IllegalAccessException e) {
            throw new IllegalStateException("cannot read " + type.getName(), e);
        }
    }

    @Override
    public Object decode(String contentType, ByteString data) {
        try {
            Constructor<?> constructor = type.getDeclaredConstructor(ActionFailure.class);
            constructor.setAccessible(true);
            return constructor.newInstance(failures.decode(contentType, data));
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("cannot create " + type.getName(), e);
        }
    }

    @Override
    public CommandFields fields() {
        return CommandFields.newBuilder().addPaths("*").build(); // A newer server may add fields.
    }

    @Override
    public String schema(boolean command) {
        return Schemas.ofType("object").put("additionalProperties", true).toString();
    }

    @Override
    public boolean readsAllOf(Payload payload) {
        return failures.readsAllOf(payload);
    }
}
