package io.github.gestadb;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.Base64;
import java.util.zip.CRC32C;

/** Derives an event's position from that of its batch. The Go package api/position defines the format. */
final class Positions {
    private static final int VERSION = 1;

    private Positions() {}

    static String withOffset(String position, int shard, long offset) {
        var input = CodedInputStream.newInstance(Base64.getUrlDecoder().decode(position));
        byte[] raw = new byte[position.length() + 2 * Long.BYTES];
        var output = CodedOutputStream.newInstance(raw);
        try {
            byte[] header = input.readRawBytes(2);
            if (header[0] != VERSION) {
                throw new GestaException(ErrorCode.UNSUPPORTED, "the position has a newer format; upgrade the SDK");
            }
            output.writeRawBytes(header);
            for (int i = 0; i < Byte.toUnsignedInt(header[1]); i++) {
                int entry = input.readUInt32();
                output.writeUInt32NoTag(entry);
                output.writeFixed64NoTag(input.readFixed64());
                long previous = input.readUInt64();
                output.writeUInt64NoTag(entry == shard ? offset : previous);
            }
            var checksum = new CRC32C();
            checksum.update(raw, 0, output.getTotalBytesWritten());
            output.writeFixed32NoTag((int) checksum.getValue());
        } catch (IOException e) {
            throw new GestaException(ErrorCode.INTERNAL, "the server sent the malformed position " + position);
        }
        return Base64.getUrlEncoder()
                .withoutPadding()
                .encodeToString(Arrays.copyOf(raw, output.getTotalBytesWritten()));
    }
}
