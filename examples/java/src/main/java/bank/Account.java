package bank;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The state of a bank account, with its commands and events. It has no side effects and does not depend on Gesta. */
record Account(String owner, long limit, long balance, Map<String, Long> holds) {
  static final Account EMPTY = new Account("", 0, 0, Map.of());

  Account {
    holds = holds == null ? Map.of() : new TreeMap<>(holds); // sorted, so that equal states are encoded equally
  }

  sealed interface Command {
    Decision decide(Account account);
  }

  sealed interface Event {
    Account fold(Account account);
  }

  /** The result of an accepted command. The reply may be null. */
  record Decision(List<? extends Event> events, Summary reply, boolean delete) {}

  record Summary(long balance, long available) {}

  /** Thrown by decide to refuse a command. */
  static final class Rejected extends RuntimeException {
    final String code;
    final transient Map<String, String> details;

    Rejected(String code, String message, Map<String, String> details) {
      super(message);
      this.code = code;
      this.details = details;
    }
  }

  record Open(String owner, long limit) implements Command {
    @Override
    public Decision decide(Account a) {
      require(a.owner.isEmpty(), "already_open", "account is already open");
      require(owner != null && !owner.isEmpty() && limit >= 0, "invalid_owner", "an owner and a non-negative limit are required");
      return a.accept(new Opened(owner, limit));
    }
  }

  record Deposit(long amount) implements Command {
    @Override
    public Decision decide(Account a) {
      a.requireAmount(amount);
      return a.accept(new Deposited(amount));
    }
  }

  record Withdraw(long amount) implements Command {
    @Override
    public Decision decide(Account a) {
      a.requireFunds(amount);
      return a.accept(new Withdrawn(amount));
    }
  }

  record Hold(String id, long amount) implements Command {
    @Override
    public Decision decide(Account a) {
      a.requireFunds(amount);
      require(id != null && !id.isEmpty() && !a.holds.containsKey(id), "hold_exists", "the hold ID is empty or already in use");
      return a.accept(new Held(id, amount));
    }
  }

  record Capture(String id) implements Command {
    @Override
    public Decision decide(Account a) {
      a.requireHold(id);
      return a.accept(new Captured(id));
    }
  }

  record Release(String id) implements Command {
    @Override
    public Decision decide(Account a) {
      a.requireHold(id);
      return a.accept(new Released(id));
    }
  }

  record Close() implements Command {
    @Override
    public Decision decide(Account a) {
      a.requireOpen();
      require(a.balance == 0 && a.holds.isEmpty(), "not_empty", "account still has a balance or holds");
      return new Decision(List.of(new Closed()), null, true);
    }
  }

  /** Only for the conformance suite: a decision with several events. */
  record DepositEach(List<Long> amounts) implements Command {
    @Override
    public Decision decide(Account a) {
      return new Decision(amounts.stream().map(Deposited::new).toList(), null, false);
    }
  }

  /** Only for the conformance suite: an exception in decide or in fold. */
  record Crash(String in) implements Command {
    @Override
    public Decision decide(Account a) {
      if ("decide".equals(in)) {
        throw new IllegalStateException("crash in decide");
      }
      return new Decision(List.of(new Deposited(1), new Crashed()), null, false);
    }
  }

  /** Version 1 of this event had no limit, which is then read as 0. */
  record Opened(String owner, long limit) implements Event {
    @Override
    public Account fold(Account a) {
      return new Account(owner, limit, a.balance, a.holds);
    }
  }

  record Deposited(long amount) implements Event {
    @Override
    public Account fold(Account a) {
      return a.add(amount);
    }
  }

  record Withdrawn(long amount) implements Event {
    @Override
    public Account fold(Account a) {
      return a.add(-amount);
    }
  }

  record Held(String id, long amount) implements Event {
    @Override
    public Account fold(Account a) {
      var holds = new TreeMap<>(a.holds);
      holds.put(id, amount);
      return new Account(a.owner, a.limit, a.balance, holds);
    }
  }

  record Captured(String id) implements Event {
    @Override
    public Account fold(Account a) {
      return new Released(id).fold(a.add(-a.holds.getOrDefault(id, 0L)));
    }
  }

  record Released(String id) implements Event {
    @Override
    public Account fold(Account a) {
      var holds = new TreeMap<>(a.holds);
      holds.remove(id);
      return new Account(a.owner, a.limit, a.balance, holds);
    }
  }

  record Closed() implements Event {
    @Override
    public Account fold(Account a) {
      return a;
    }
  }

  record Crashed() implements Event {
    @Override
    public Account fold(Account a) {
      throw new IllegalStateException("crash in fold");
    }
  }

  private long available() {
    return balance + limit - holds.values().stream().mapToLong(Long::longValue).sum();
  }

  private Account add(long amount) {
    return new Account(owner, limit, Math.addExact(balance, amount), holds);
  }

  private Decision accept(Event event) {
    Account after = event.fold(this);
    return new Decision(List.of(event), new Summary(after.balance, after.available()), false);
  }

  private void requireOpen() {
    require(!owner.isEmpty(), "not_open", "account is not open");
  }

  private void requireAmount(long amount) {
    requireOpen();
    require(amount > 0, "invalid_amount", "amount must be positive, got " + amount);
  }

  private void requireFunds(long amount) {
    requireAmount(amount);
    if (amount > available()) {
      String message = "requested " + amount + ", but only " + available() + " is available";
      throw new Rejected("insufficient_funds", message, Map.of("available", Long.toString(available())));
    }
  }

  private void requireHold(String id) {
    requireOpen();
    require(id != null && holds.containsKey(id), "unknown_hold", "hold " + id + " not found");
  }

  private static void require(boolean condition, String code, String message) {
    if (!condition) {
      throw new Rejected(code, message, Map.of());
    }
  }
}
