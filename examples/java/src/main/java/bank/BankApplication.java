package bank;

import io.github.gestadb.Entity;
import io.github.gestadb.spring.EnableGesta;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;

@SpringBootApplication
@EnableGesta
public class BankApplication {
    public static void main(String[] args) {
        SpringApplication.run(BankApplication.class, args);
    }

    @Bean
    static Entity<?, ?, ?> accounts() {
        return Account.ENTITY;
    }
}
