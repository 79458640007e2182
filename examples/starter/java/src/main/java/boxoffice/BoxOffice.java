package boxoffice;

import io.github.gestadb.Entity;
import io.github.gestadb.spring.EnableGesta;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;

/** Sells tickets over HTTP. The process also runs the entity and the consumer. */
@SpringBootApplication
@EnableGesta
public class BoxOffice {
    public static void main(String[] args) {
        SpringApplication.run(BoxOffice.class, args);
    }

    @Bean
    static Entity<?, ?, ?> tickets() {
        return Ticket.ENTITY;
    }
}
