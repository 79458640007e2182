package io.github.gestadb.spring;

import org.springframework.boot.actuate.health.AbstractHealthIndicator;
import org.springframework.boot.actuate.health.Health;
import org.springframework.boot.actuate.health.Status;

/** The health indicator for Spring Boot 3. */
final class Boot3HealthIndicator extends AbstractHealthIndicator {
    private final HealthCheck check;

    Boot3HealthIndicator(HealthCheck check) {
        super(HealthCheck.FAILURE_MESSAGE);
        this.check = check;
    }

    @Override
    protected void doHealthCheck(Health.Builder health) {
        boolean healthy = check.run(health::withDetail);
        health.status(healthy ? Status.UP : Status.DOWN);
    }
}
