package io.github.gestadb.internal.transport;

import io.grpc.ChannelCredentials;
import io.grpc.TlsChannelCredentials;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;
import javax.net.ssl.X509TrustManager;

/**
 * Verifies the certificate of a host whose name the JDK refuses to match, such as one with an underscore. The
 * configured trust manager still verifies the chain.
 */
final class HostTrustManager extends X509ExtendedTrustManager {
    private static final Integer DNS_NAME = 2; // the type of a subject alternative name

    private final X509TrustManager chains;
    private final String host;

    private HostTrustManager(X509TrustManager chains, String host) {
        this.chains = chains;
        this.host = host;
    }

    /** Returns credentials that differ only in how they match the host's name. */
    static ChannelCredentials install(ChannelCredentials credentials, String host) {
        if (!(credentials instanceof TlsChannelCredentials tls)) {
            return credentials;
        }
        try {
            X509TrustManager chains = trustManagers(tls).stream()
                    .filter(X509TrustManager.class::isInstance)
                    .map(X509TrustManager.class::cast)
                    .findFirst()
                    .orElseThrow(() -> new CertificateException("none of the trust managers supports X.509"));
            var copy = TlsChannelCredentials.newBuilder().trustManager(new HostTrustManager(chains, host));
            if (tls.getKeyManagers() != null) {
                copy.keyManager(tls.getKeyManagers().toArray(KeyManager[]::new));
            } else if (tls.getPrivateKey() != null) {
                var chain = new ByteArrayInputStream(tls.getCertificateChain());
                copy.keyManager(chain, new ByteArrayInputStream(tls.getPrivateKey()));
            }
            return copy.build();
        } catch (GeneralSecurityException | IOException e) {
            throw new IllegalArgumentException("cannot load the trusted certificates: " + e.getMessage(), e);
        }
    }

    private static List<TrustManager> trustManagers(TlsChannelCredentials tls)
            throws GeneralSecurityException, IOException {
        if (tls.getTrustManagers() != null) {
            return tls.getTrustManagers();
        }
        var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init(tls.getRootCertificates() == null ? null : keyStore(tls.getRootCertificates()));
        return List.of(factory.getTrustManagers());
    }

    private static KeyStore keyStore(byte[] pem) throws GeneralSecurityException, IOException {
        var store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        var parser = CertificateFactory.getInstance("X.509");
        for (Certificate certificate : parser.generateCertificates(new ByteArrayInputStream(pem))) {
            store.setCertificateEntry("ca-" + store.size(), certificate);
        }
        return store;
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
            throws CertificateException {
        if (chains instanceof X509ExtendedTrustManager extended) {
            checkName(chain[0]);
            SSLParameters parameters = engine.getSSLParameters();
            parameters.setEndpointIdentificationAlgorithm(""); // disables only the JDK's check of the name
            engine.setSSLParameters(parameters);
            extended.checkServerTrusted(chain, authType, engine);
        } else {
            checkServerTrusted(chain, authType);
        }
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType, Socket socket)
            throws CertificateException {
        checkServerTrusted(chain, authType);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType) throws CertificateException {
        checkName(chain[0]);
        chains.checkServerTrusted(chain, authType);
    }

    private void checkName(X509Certificate certificate) throws CertificateException {
        Collection<List<?>> entries = Objects.requireNonNullElse(certificate.getSubjectAlternativeNames(), List.of());
        List<String> names = entries.stream()
                .filter(entry -> DNS_NAME.equals(entry.get(0)))
                .map(entry -> (String) entry.get(1))
                .toList();
        String wildcard = host.replaceFirst("^[^.]+\\.", "*."); // A wildcard matches exactly the first label.
        if (names.stream().noneMatch(name -> name.equalsIgnoreCase(host) || name.equalsIgnoreCase(wildcard))) {
            throw new CertificateException("the certificate is valid for " + names + ", but not for " + host);
        }
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
            throws CertificateException {
        checkClientTrusted(chain, authType);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType, Socket socket)
            throws CertificateException {
        checkClientTrusted(chain, authType);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType) throws CertificateException {
        throw new CertificateException("this trust manager verifies only servers");
    }

    @Override
    public X509Certificate[] getAcceptedIssuers() {
        return chains.getAcceptedIssuers();
    }
}
