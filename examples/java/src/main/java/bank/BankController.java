package bank;

import static java.util.Objects.requireNonNull;

import io.github.gestadb.GestaClient;
import io.github.gestadb.GestaException;
import io.github.gestadb.Query;
import java.math.BigDecimal;
import java.util.List;
import org.springframework.http.HttpStatusCode;
import org.springframework.http.ProblemDetail;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;

@RestController
class BankController {
    record Transfer(String from, String to, BigDecimal amount) {
        Transfer {
            requireNonNull(from, "from");
            requireNonNull(to, "to");
        }
    }

    record Balance(String key, String email, BigDecimal balance) {}

    private final GestaClient gesta;

    BankController(GestaClient gesta) {
        this.gesta = gesta;
    }

    @PutMapping("/accounts/{key}")
    void open(@PathVariable String key, @RequestBody Account.Open open) {
        gesta.execute(Account.ENTITY, key, open);
    }

    @PutMapping("/accounts/{key}/deposits/{id}")
    void deposit(@PathVariable String key, @PathVariable String id, @RequestBody Account.Deposit deposit) {
        gesta.execute(Account.ENTITY.command(key, deposit).withId(id));
    }

    @PutMapping("/transfers/{id}")
    void transfer(@PathVariable String id, @RequestBody Transfer transfer) {
        var debit = Account.ENTITY.command(transfer.from(), new Account.Withdraw(transfer.amount()));
        var credit = Account.ENTITY.command(transfer.to(), new Account.Deposit(transfer.amount()));
        gesta.transact(id, List.of(debit, credit));
    }

    @GetMapping("/accounts")
    List<Balance> largest() {
        var query = Query.sql("select key, email, balance from accounts order by balance desc limit 100");
        return gesta.query(query.as(Balance.class)).rows();
    }

    @ExceptionHandler
    ProblemDetail failed(GestaException error) {
        return ProblemDetail.forStatusAndDetail(
                HttpStatusCode.valueOf(error.code().httpStatus()), error.getMessage());
    }
}
