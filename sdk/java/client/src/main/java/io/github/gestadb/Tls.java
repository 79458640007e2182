package io.github.gestadb;

import com.google.errorprone.annotations.CheckReturnValue;
import io.github.gestadb.internal.transport.TlsFiles;
import io.grpc.ChannelCredentials;
import io.grpc.TlsChannelCredentials;
import java.io.IOException;
import java.nio.file.Path;
import java.security.cert.CertificateException;
import javax.net.ssl.KeyManager;
import javax.net.ssl.TrustManager;

/** The TLS settings of a client. Files are in PEM format, and are read again after a connection has failed. */
@CheckReturnValue
public final class Tls {
    private interface Setting {
        void apply(TlsChannelCredentials.Builder tls) throws IOException, CertificateException;
    }

    private final Setting trust;
    private final Setting identity;

    private Tls(Setting trust, Setting identity) {
        this.trust = trust;
        this.identity = identity;
    }

    /** Trusts the JVM's default CAs. */
    public static Tls systemDefault() {
        return new Tls(tls -> {}, tls -> {});
    }

    /** Trusts the CAs in a file. */
    public static Tls trusting(Path ca) {
        return new Tls(tls -> TlsFiles.trust(tls, ca), tls -> {});
    }

    /** Trusts what these managers do. */
    public static Tls trusting(TrustManager... managers) {
        return new Tls(tls -> tls.trustManager(managers), tls -> {});
    }

    /** Presents a client certificate. Its key is unencrypted, in PKCS #8, PKCS #1 or SEC 1 format. */
    public Tls withIdentity(Path certificate, Path key) {
        return new Tls(trust, tls -> TlsFiles.identify(tls, certificate, key));
    }

    /** Presents a client certificate from a key store. */
    public Tls withIdentity(KeyManager... managers) {
        return new Tls(trust, tls -> tls.keyManager(managers));
    }

    ChannelCredentials load() throws IOException, CertificateException {
        var tls = TlsChannelCredentials.newBuilder();
        trust.apply(tls);
        identity.apply(tls);
        return tls.build();
    }
}
