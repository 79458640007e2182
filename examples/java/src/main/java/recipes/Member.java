package recipes;

import io.github.gestadb.Decision;
import io.github.gestadb.Entity;

/** An entity whose event has two versions. */
record Member(String email) {
    record SetEmail(String email) {}

    sealed interface Event {}

    record EmailSetV0(String address) implements Event {}

    record EmailSet(String email) implements Event {}

    static final Entity<Member, SetEmail, Event> ENTITY = Entity.builder(
                    "member", Member.class, SetEmail.class, Event.class)
            .initial(() -> new Member(""))
            .stateVersion(1)
            .decide((member, command, context) -> Decision.accept(new EmailSet(command.email())))
            .storedAs(EmailSetV0.class, "EmailSet", 0)
            .storedAs(EmailSet.class, "EmailSet", 1)
            .fold(EmailSetV0.class, (member, event) -> new Member(event.address()))
            .fold(EmailSet.class, (member, event) -> new Member(event.email()))
            .build();
}
