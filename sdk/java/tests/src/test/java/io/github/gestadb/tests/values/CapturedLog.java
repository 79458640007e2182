package io.github.gestadb.tests.values;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import java.util.List;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.slf4j.LoggerFactory;

/** Collects what the SDK's internal packages log during a test. */
final class CapturedLog implements BeforeEachCallback, AfterEachCallback {
    private final Logger logger = (Logger) LoggerFactory.getLogger("io.github.gestadb.internal");
    private final ListAppender<ILoggingEvent> appender = new ListAppender<>();

    @Override
    public void beforeEach(ExtensionContext context) {
        appender.start();
        logger.addAppender(appender);
        logger.setAdditive(false);
    }

    @Override
    public void afterEach(ExtensionContext context) {
        logger.detachAppender(appender);
        logger.setAdditive(true);
    }

    /** Asserts that there is one warning about values for each text, in any order, and no other. */
    void assertWarnings(String... texts) {
        List<String> lines = List.copyOf(appender.list).stream()
                .filter(event -> event.getLoggerName().contains(".data."))
                .map(ILoggingEvent::getFormattedMessage)
                .toList();
        assertEquals(texts.length, lines.size(), lines::toString);
        for (String text : texts) {
            assertTrue(lines.stream().anyMatch(line -> line.contains(text)), "expected " + text + " in " + lines);
        }
    }
}
