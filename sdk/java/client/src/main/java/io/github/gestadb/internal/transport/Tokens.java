package io.github.gestadb.internal.transport;

import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.github.gestadb.internal.data.Wire;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Caches the bearer token. Its source is called on another thread: every minute, and after a rejection. */
public final class Tokens {
    private static final Logger LOG = LoggerFactory.getLogger(Tokens.class);
    private static final long REFRESH_INTERVAL = SECONDS.toNanos(60);

    private final @Nullable Callable<String> source;
    private final long refreshInterval;
    private CompletableFuture<String> token;
    private volatile @Nullable String previous;
    private boolean discarded;
    private long expiry = System.nanoTime();

    Tokens(@Nullable Callable<String> source, String token, long refreshInterval) {
        this.refreshInterval = refreshInterval;
        this.source = source;
        this.token = CompletableFuture.completedFuture(token);
    }

    /** Returns a constant token, or none if it is empty. */
    public static Tokens fixed(String token) {
        return new Tokens(null, validate(token), REFRESH_INTERVAL);
    }

    public static Tokens from(Callable<String> source) {
        return new Tokens(source, "", REFRESH_INTERVAL);
    }

    public static Tokens fromFile(Path file) {
        return from(() -> {
            String text = TlsFiles.readAscii(file);
            if (text.isBlank()) {
                throw new IOException("the token file " + file + " is empty");
            }
            return text;
        });
    }

    boolean isRenewable() {
        return source != null;
    }

    synchronized boolean isSet() {
        return isRenewable() || !token.join().isEmpty();
    }

    /** Returns the token. Calls wait for the source only if there is none yet, or if it has been discarded. */
    synchronized CompletableFuture<String> current() {
        boolean outdated = token.isCompletedExceptionally() || (token.isDone() && System.nanoTime() - expiry >= 0);
        if (source != null && outdated) {
            expiry = System.nanoTime() + refreshInterval;
            token = CompletableFuture.supplyAsync(this::fetch, task -> Loop.startDaemon("gesta-token", task));
        }
        if (token.isDone()) {
            discarded = false;
            return token;
        }
        return discarded || previous == null ? token : CompletableFuture.completedFuture(previous);
    }

    /** Discards a token, unless it has already been replaced. */
    synchronized void expire(String rejected) {
        if (!rejected.equals(previous)) {
            return;
        }
        discarded = true;
        if (token.isDone()) {
            expiry = System.nanoTime();
        }
    }

    private String fetch() {
        try {
            previous = validate(requireNonNull(source).call());
        } catch (Exception e) {
            if (previous == null) {
                throw new CompletionException(e);
            }
            LOG.warn("failed to refresh the token; using the previous one", e);
        }
        return previous;
    }

    private static String validate(String text) {
        String token = text.strip();
        if (!token.chars().allMatch(c -> c > ' ' && c <= '~')) {
            throw Wire.invalid("token", "the token contains whitespace or other invalid characters");
        }
        return token;
    }
}
