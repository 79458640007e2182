package io.github.gestadb.internal.data;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.DescriptorProtos.FileDescriptorSet;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.DiscardUnknownFieldsParser;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import io.github.gestadb.v1.CommandFields;
import io.github.gestadb.v1.Payload;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.Set;

/** Encodes generated Protobuf classes in binary form. */
public final class ProtobufCodec extends Codec<Message> {
    private static final String CONTENT_TYPE = "application/protobuf";

    private final Message prototype;

    ProtobufCodec(Class<?> type) {
        try {
            prototype = (Message) type.getMethod("getDefaultInstance").invoke(null);
        } catch (ReflectiveOperationException e) {
            throw Wire.invalid("data", type.getName() + " is not a generated Protobuf class");
        }
    }

    /** Returns the FileDescriptorSet of some messages, with each file after its imports. */
    public static ByteString descriptors(Collection<Class<?>> types) {
        Set<FileDescriptor> files = new LinkedHashSet<>();
        for (Class<?> type : types) {
            Message message = new ProtobufCodec(type).prototype;
            addFile(files, message.getDescriptorForType().getFile());
        }
        var set = FileDescriptorSet.newBuilder();
        files.forEach(file -> set.addFile(file.toProto()));
        return set.build().toByteString();
    }

    private static void addFile(Set<FileDescriptor> files, FileDescriptor file) {
        if (!files.contains(file)) {
            file.getDependencies().forEach(dependency -> addFile(files, dependency));
            files.add(file);
        }
    }

    @Override
    public Encoded<Message> encode(String root, Message value) {
        byte[] bytes = new byte[value.getSerializedSize()];
        var output = CodedOutputStream.newInstance(bytes);
        output.useDeterministicSerialization(); // The server compares snapshots and repeated requests by their bytes.
        try {
            value.writeTo(output);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        ByteString data = UnsafeByteOperations.unsafeWrap(bytes);
        Message copy = decode(CONTENT_TYPE, data);
        if (!copy.equals(value)) {
            String field = root + firstDifference(value, copy);
            throw Wire.invalid(field, "cannot store " + field + ": it has a lone surrogate or an extension");
        }
        var payload = Payload.newBuilder().setContentType(CONTENT_TYPE).setType(messageType());
        return new Encoded<>(payload.setData(data).build(), copy, true);
    }

    private static String firstDifference(Object original, Object copy) {
        if (original instanceof Message a && copy instanceof Message b) {
            for (var field : a.getAllFields().keySet()) {
                if (!a.getField(field).equals(b.getField(field))) {
                    return "." + field.getName() + firstDifference(a.getField(field), b.getField(field));
                }
            }
        }
        return "";
    }

    @Override
    public Message decode(String contentType, ByteString data) {
        if (Json.isJson(contentType) && !data.isEmpty()) {
            throw Wire.invalid("data", "expected the Protobuf message " + messageType() + ", but the data is JSON");
        }
        try {
            return prototype.getParserForType().parseFrom(data);
        } catch (InvalidProtocolBufferException e) {
            throw Wire.invalid("data", "invalid " + messageType() + ": " + e.getMessage());
        }
    }

    @Override
    public CommandFields fields() {
        return CommandFields.getDefaultInstance(); // The server reads them from the descriptor.
    }

    @Override
    public String schema(boolean command) {
        return "";
    }

    @Override
    public boolean readsAllOf(Payload payload) {
        var parser = DiscardUnknownFieldsParser.wrap(prototype.getParserForType());
        ByteString data = payload.getData();
        try {
            return payload.getContentType().equals(CONTENT_TYPE)
                    && parser.parseFrom(data).getSerializedSize() == data.size();
        } catch (InvalidProtocolBufferException e) {
            return false;
        }
    }

    @Override
    public String messageType() {
        return prototype.getDescriptorForType().getFullName();
    }
}
