package io.github.gestadb.internal.transport;

import java.net.IDN;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The address of a node. A host that is an IPv6 address includes its brackets. */
record Address(String host, int port) {
    private static final Pattern SYNTAX =
            Pattern.compile("([\\p{L}\\p{M}\\p{N}_.-]+|\\[[\\p{XDigit}:.]+(?:%[\\w.-]+)?]):([1-9]\\d{0,4})");
    private static final Pattern LOOPBACK = Pattern.compile("(?i)localhost|127(\\.\\d{1,3}){3}|\\[[0:]+:0*1]");
    private static final int MAX_PORT = 65535;

    static Optional<Address> parse(String text) {
        Matcher parts = SYNTAX.matcher(text);
        if (!parts.matches()) {
            return Optional.empty();
        }
        int port = Integer.parseInt(parts.group(2));
        return port > MAX_PORT ? Optional.empty() : Optional.of(new Address(parts.group(1), port));
    }

    static Address of(InetAddress ip, int port) {
        if (ip instanceof Inet6Address v6) { // The name of an interface may be invalid in a URI, unlike its number.
            String zone = v6.getScopeId() == 0 ? "" : "%" + v6.getScopeId();
            return new Address("[" + withoutZone(ip.getHostAddress()) + zone + "]", port);
        }
        return new Address(ip.getHostAddress(), port);
    }

    boolean isLoopback() {
        return LOOPBACK.matcher(host).matches();
    }

    boolean isWildcard() {
        return host.equals("0.0.0.0") || host.equals("[::]");
    }

    /** Reports whether the host is valid in a URI. gRPC can neither resolve nor verify any other. */
    boolean fitsUri() {
        try {
            return new URI("//" + this).getHost() != null;
        } catch (URISyntaxException e) {
            return false;
        }
    }

    /** Returns the address as a certificate has it: in ASCII, without a trailing dot or an IPv6 zone. */
    Address authority() {
        return new Address(IDN.toASCII(withoutZone(host)).replaceFirst("\\.$", ""), port);
    }

    /** Returns the target of a gRPC channel. */
    String target() {
        return "dns:///" + toString().replace("%", "%25").replace("[", "%5B").replace("]", "%5D");
    }

    private static String withoutZone(String host) {
        return host.replaceFirst("%[^]]*", "");
    }

    @Override
    public String toString() {
        return host + ":" + port;
    }
}
