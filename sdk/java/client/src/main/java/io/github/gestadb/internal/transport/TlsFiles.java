package io.github.gestadb.internal.transport;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.grpc.TlsChannelCredentials;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.util.Base64;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads certificates and keys in PEM format. */
public final class TlsFiles {
    private static final Pattern TRADITIONAL_KEY = Pattern.compile("BEGIN (?:RSA|EC) PRIVATE KEY-+([^-]+)-+END");
    private static final int INTEGER = 0x02;
    private static final int OCTET_STRING = 0x04;
    private static final int SEQUENCE = 0x30;

    private TlsFiles() {}

    public static void trust(TlsChannelCredentials.Builder tls, Path ca) throws IOException {
        tls.trustManager(stream(readAscii(ca)));
    }

    public static void identify(TlsChannelCredentials.Builder tls, Path certificate, Path key)
            throws IOException, CertificateException {
        String chain = readAscii(certificate);
        tls.keyManager(stream(chain), stream(toPkcs8(readAscii(key), chain)));
    }

    /** Reads ASCII text, which an editor may have saved as UTF-16 or with a byte order mark. */
    static String readAscii(Path file) throws IOException {
        return new String(Files.readAllBytes(file), US_ASCII).replace("\0", "").replaceFirst("^\\P{ASCII}+", "");
    }

    /** Converts a PKCS #1 or SEC 1 key, which the JDK cannot read. Its algorithm is that of the certificate. */
    private static String toPkcs8(String key, String chain) throws CertificateException {
        Matcher traditional = TRADITIONAL_KEY.matcher(key);
        if (!traditional.find()) {
            return key;
        }
        byte[] publicKey = CertificateFactory.getInstance("X.509")
                .generateCertificate(stream(chain))
                .getPublicKey()
                .getEncoded();
        int algorithm = 2 + (publicKey[1] < 0 ? (publicKey[1] & 0x7f) : 0); // follows the outer tag and length
        var info = new ByteArrayOutputStream();
        info.writeBytes(der(INTEGER, new byte[] {0}));
        info.write(publicKey, algorithm, 2 + publicKey[algorithm + 1]);
        info.writeBytes(der(OCTET_STRING, Base64.getMimeDecoder().decode(traditional.group(1))));
        String encoded = Base64.getMimeEncoder().encodeToString(der(SEQUENCE, info.toByteArray()));
        return "-----BEGIN %1$s-----\n%2$s\n-----END %1$s-----\n".formatted("PRIVATE KEY", encoded);
    }

    private static byte[] der(int tag, byte[] content) {
        var out = new ByteArrayOutputStream();
        out.write(tag);
        if (content.length > 0xff) {
            out.write(0x82);
            out.write(content.length >> 8);
        } else if (content.length > 0x7f) {
            out.write(0x81);
        }
        out.write(content.length);
        out.writeBytes(content);
        return out.toByteArray();
    }

    private static ByteArrayInputStream stream(String text) {
        return new ByteArrayInputStream(text.getBytes(US_ASCII));
    }
}
