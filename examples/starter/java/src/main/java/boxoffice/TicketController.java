package boxoffice;

import io.github.gestadb.ErrorCode;
import io.github.gestadb.GestaClient;
import io.github.gestadb.GestaException;
import io.github.gestadb.Query;
import io.github.gestadb.RejectedException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.springframework.http.HttpStatus;
import org.springframework.http.ResponseEntity;
import org.springframework.http.converter.HttpMessageNotReadableException;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;

@RestController
class TicketController {
    record Sale(String key, String seat, int cents, String status) {}

    record Failure(String code, String message) {}

    private final GestaClient gesta;

    TicketController(GestaClient gesta) {
        this.gesta = gesta;
    }

    @PostMapping("/tickets/{key}")
    @ResponseStatus(HttpStatus.CREATED)
    Map<String, Long> sell(
            @PathVariable String key,
            @RequestBody Ticket.Sell sell,
            @RequestHeader("Idempotency-Key") Optional<String> id) {
        var command = Ticket.ENTITY.command(key, sell);
        var outcome = gesta.execute(id.map(command::withId).orElse(command));
        return Map.of("revision", outcome.revision());
    }

    @GetMapping("/tickets")
    List<Sale> list() {
        var query = Query.sql("select key, seat, cents, status from sales order by key limit 100");
        return gesta.query(query.as(Sale.class)).rows();
    }

    @ExceptionHandler
    ResponseEntity<Failure> describe(GestaException error) {
        if (error instanceof RejectedException rejected) {
            var failure = new Failure(rejected.rejectionCode(), error.getMessage());
            return ResponseEntity.status(HttpStatus.CONFLICT).body(failure);
        }
        if (error.code() == ErrorCode.INVALID || error.code() == ErrorCode.TOO_LARGE) {
            return ResponseEntity.badRequest().body(new Failure(error.code().toString(), error.getMessage()));
        }
        throw error;
    }

    @ExceptionHandler
    ResponseEntity<Failure> describe(HttpMessageNotReadableException error) {
        return ResponseEntity.badRequest().body(new Failure("invalid", error.getMessage()));
    }
}
