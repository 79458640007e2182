package io.github.gestadb;

import static org.junit.jupiter.api.Assertions.assertEquals;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.github.gestadb.test.GestaExtension;
import io.github.gestadb.v1.StateResponse;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.slf4j.LoggerFactory;

@ExtendWith(GestaExtension.class)
class WarningLogTest {
    private final Logger logger = (Logger) LoggerFactory.getLogger("io.github.gestadb");
    private final ListAppender<ILoggingEvent> log = new ListAppender<>();

    @BeforeEach
    void capture() {
        log.start();
        logger.addAppender(log);
        logger.setAdditive(false);
    }

    @AfterEach
    void restore() {
        logger.detachAppender(log);
        logger.setAdditive(true);
    }

    @Test
    void logsAQueryWarningOnce(GestaClient gesta) {
        var query = Query.sql("select datetime('2026-01-01', 'localtime') as at");
        assertEquals(List.of("local_time"), gesta.query(query).warningCodes());
        assertEquals(1, lines().size());
        try (var rows = gesta.stream(query)) {
            assertEquals(1, rows.toList().size());
        }
        assertEquals(List.of("local_time"), gesta.query(query).warningCodes());
        assertEquals(1, lines().size());
    }

    @Test
    void exposesAndLogsTheWarningsOfReceipts() {
        var stream =
                io.github.gestadb.v1.Erasure.newBuilder().addWarnings("backup").addWarningCodes("a");
        var owner = io.github.gestadb.v1.OwnerErasure.newBuilder()
                .addWarnings("search")
                .addWarningCodes("b");
        for (String name : List.of("ann", "ann", "bob")) {
            Erasure receipt = Erasure.of(stream.setKey(name).build());
            assertEquals(List.of("backup"), receipt.warnings());
            assertEquals(List.of("a"), receipt.warningCodes());
            assertEquals(
                    List.of("b"), OwnerErasure.of(owner.setOwner(name).build()).warningCodes());
        }
        assertEquals(List.of("backup (a)", "search (b)", "search (b)"), lines());
    }

    @Test
    void logsTheWarningOfAPastState() {
        var response = StateResponse.newBuilder().setRevision(1);
        response.addWarnings("imported").addWarningCodes("a");
        var call = new EntityCalls(List.of()).state(StateQuery.of("account", "ann"));
        assertEquals(1, call.parser().apply(response.build()).revision());
        assertEquals(List.of("imported (a)"), lines());
    }

    @Test
    void ignoresCountsAndForgetsOldWarnings() {
        var warnings = new WarningLog(logger);
        for (int i = 0; i <= 1500; i++) {
            String view = "view" + i % 1500;
            warnings.report("", List.of(view + " has 2 errors", view + " has 30 errors"), List.of());
        }
        assertEquals(1501, lines().size());
    }

    private List<String> lines() {
        return log.list.stream().map(ILoggingEvent::getFormattedMessage).toList();
    }
}
