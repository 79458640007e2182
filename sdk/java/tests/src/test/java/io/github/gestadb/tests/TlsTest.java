package io.github.gestadb.tests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.gestadb.internal.transport.TlsFiles;
import io.grpc.TlsChannelCredentials;
import java.io.ByteArrayInputStream;
import java.nio.file.Path;
import java.security.KeyFactory;
import java.security.Signature;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TlsTest {
    @TempDir
    Path directory;

    @Test
    void readsPkcs1Keys() throws Exception {
        assertKeySigns("RSA", "SHA256withRSA", "rsa:2048");
    }

    @Test
    void readsSec1Keys() throws Exception {
        assertKeySigns("EC", "SHA256withECDSA", "ec -pkeyopt ec_paramgen_curve:P-256");
    }

    private void assertKeySigns(String algorithm, String scheme, String newKey) throws Exception {
        openssl("req -x509 -nodes -subj /CN=client -keyout pkcs8.pem -out cert.pem -newkey " + newKey);
        openssl("pkey -traditional -in pkcs8.pem -out key.pem");
        var builder = TlsChannelCredentials.newBuilder();
        TlsFiles.identify(builder, directory.resolve("cert.pem"), directory.resolve("key.pem"));
        var tls = (TlsChannelCredentials) builder.build();

        byte[] key = Base64.getMimeDecoder().decode(new String(tls.getPrivateKey(), UTF_8).replaceAll("--.*--", ""));
        var signer = Signature.getInstance(scheme);
        signer.initSign(KeyFactory.getInstance(algorithm).generatePrivate(new PKCS8EncodedKeySpec(key)));
        byte[] signature = signer.sign();
        signer.initVerify(CertificateFactory.getInstance("X.509")
                .generateCertificate(new ByteArrayInputStream(tls.getCertificateChain())));
        assertTrue(signer.verify(signature));
    }

    private void openssl(String arguments) throws Exception {
        var command = new ProcessBuilder(("openssl " + arguments).split(" ", -1)).directory(directory.toFile());
        assertEquals(0, command.start().waitFor(), arguments);
    }
}
