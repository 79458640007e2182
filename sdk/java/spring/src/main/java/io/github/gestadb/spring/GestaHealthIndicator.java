package io.github.gestadb.spring;

import org.springframework.boot.health.contributor.AbstractHealthIndicator;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.Status;

/** The health indicator for Spring Boot 4. */
final class GestaHealthIndicator extends AbstractHealthIndicator {
    private final HealthCheck check;

    GestaHealthIndicator(HealthCheck check) {
        super(HealthCheck.FAILURE_MESSAGE);
        this.check = check;
    }

    @Override
    protected void doHealthCheck(Health.Builder health) {
        boolean healthy = check.run(health::withDetail);
        health.status(healthy ? Status.UP : Status.DOWN);
    }
}
