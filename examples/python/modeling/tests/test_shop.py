"""Products, orders and customers on a node."""

import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from decimal import Decimal
from functools import partial

from gestadb import Delivery, Event, start

from ..customers import (
    Close,
    Register,
    Registered,
    SaveProfile,
    customers,
    find_by_email,
    find_by_name,
    merge,
    orders_of,
    profile_updates,
    register,
)
from ..identifiers import Claim, add_address, identifiers
from ..invoices import Issue, series
from ..orders import Place, RecordPayment, check_out, collect_payment, effects_of, orders, paid_orders, quote
from ..products import Restock, SetPrice, Taken, products, restock_all, seed, set_image, take_one, what_if
from ..tickets import PARTS, take_ticket
from .application import TIMEOUT, ApplicationTest


class LossyProvider:
    """A payment provider whose first response is lost."""

    def __init__(self) -> None:
        self.calls = 0
        self.charges: dict[str, Decimal] = {}

    def charge(self, customer: str, amount: Decimal, *, idempotency_key: str) -> bool:
        self.charges.setdefault(idempotency_key, amount)
        self.calls += 1
        if self.calls == 1:
            raise TimeoutError
        return True


class ProductTest(ApplicationTest):
    def test_concurrent_commands_do_not_oversell(self) -> None:
        self.add_product("tea", "2", stock=3)
        with ThreadPoolExecutor(8) as pool:
            answers = list(pool.map(lambda _: take_one(self.db, "tea", Decimal(2)), range(8)))
        refusals = ["out_of_stock: there is not enough stock"] * 5
        self.assertEqual(sorted(answers), ["0 left", "1 left", "2 left", *refusals])
        self.assertEqual(self.types("product", "tea")[2:], ["Taken", "Taken", "Taken", "SoldOut"])

    def test_divided_stock_is_sold_completely(self) -> None:
        for part in range(PARTS):
            self.add_product(f"gig:{part}", "50", stock=2)
        with self.fails("price_changed"):
            take_ticket(self.db, "gig", Decimal(40))
        with ThreadPoolExecutor(8) as pool:
            sold = sum(pool.map(lambda _: take_ticket(self.db, "gig", Decimal(50)), range(3 * PARTS)))
        self.assertEqual(sold, 2 * PARTS)

    def test_a_query_sees_the_previous_write(self) -> None:
        db = self.db
        db.execute(products, "tea", Restock(10))
        assert db.query("select stock from products where key = 'tea'") == [{"stock": 10}]

    def test_sums_of_money_are_exact(self) -> None:
        db = self.db
        db.execute(products, "tea", SetPrice(Decimal("0.10")))
        db.execute(products, "jam", SetPrice(Decimal("0.20")))
        assert db.query("select sum(price) as total from products") == [{"total": Decimal("0.30")}]

    def test_types_are_checked_before_decide(self) -> None:
        self.add_product("tea", "2", stock=3)
        with self.fails("invalid"):
            self.db.execute("product", "tea", {"quantity": -1, "price": "2"}, name="Take")

    def test_a_retry_returns_the_first_outcome(self) -> None:
        db, request_id = self.db, "r-1"
        first = db.execute(products, "tea", Restock(10), id=request_id)
        retry = db.execute(products, "tea", Restock(10), id=request_id)
        assert retry.repeated and retry.revision == first.revision
        with self.fails("invalid"):
            db.execute(products, "tea", Restock(20), id=request_id)
        self.assertEqual(self.stock("tea"), 10)

    def test_a_batch_can_be_repeated(self) -> None:
        self.add_product("tea", "2", stock=1)
        self.add_product("jam", "3", stock=2)
        self.db.execute(products, "tea", Restock(10), id="batch-1")  # the first run ended here
        restock_all(self.db, "batch-1")
        self.assertEqual((self.stock("tea"), self.stock("jam")), (11, 12))

    def test_seeding_again_keeps_later_changes(self) -> None:
        seed(self.db)
        self.db.execute(products, "shipping", SetPrice(Decimal(6)))
        self.db.erase("product", "gift-wrap")
        seed(self.db)
        self.assertEqual(self.db.query("select key, price from products"), [{"key": "shipping", "price": 6}])

    def test_an_event_names_its_file(self) -> None:
        bucket: dict[str, bytes] = {}
        image = bytes(2 << 20)  # too large for an event
        set_image(self.db, "tea", image, bucket.__setitem__)
        self.assertEqual(bucket[self.db.state(products, "tea").state.image], image)


class OrderTest(ApplicationTest):
    def test_checkout_is_atomic_and_idempotent(self) -> None:
        self.add_product("tea", "2", stock=5)
        self.add_product("jam", "3", stock=1)
        place = Place("c-1", (quote(self.db, "tea", 2), quote(self.db, "jam", 1)))
        check_out(self.db, "o-1", place, "r-1")
        check_out(self.db, "o-1", place, "r-1")
        with self.fails("out_of_stock"):
            check_out(self.db, "o-2", place, "r-2")
        self.assertEqual((self.stock("tea"), self.stock("jam")), (3, 0))
        lines = self.db.query("select key, product, quantity from order_lines order by item_index")
        self.assertEqual([tuple(line.values()) for line in lines], [("o-1", "tea", 2), ("o-1", "jam", 1)])

    def test_an_outdated_quote_is_rejected(self) -> None:
        self.add_product("tea", "2", stock=5)
        place = Place("c-1", (quote(self.db, "tea", 1),))
        self.db.execute(products, "tea", SetPrice(Decimal(3)))
        with self.fails("price_changed"):
            check_out(self.db, "o-1", place, "r-1")

    def test_a_repeated_delivery_charges_once(self) -> None:
        provider = LossyProvider()
        self.db.consume("payments", partial(collect_payment, self.db, provider))
        self.add_product("tea", "10", stock=5)
        with self.assertLogs("gestadb"):
            check_out(self.db, "o-1", Place("c-1", (quote(self.db, "tea", 1),)), "r-1")
            self.db.wait_for_state(orders, "o-1", lambda order: order.status == "paid")
        self.assertGreater(provider.calls, 1)
        self.assertEqual(list(provider.charges.values()), [Decimal("11.90")])

    def test_actions_inherit_the_correlation_id(self) -> None:
        self.add_product("tea", "10", stock=5)
        check_out(self.db, "o-1", Place("c-1", (quote(self.db, "tea", 1),)), "r-1")
        self.db.execute(orders, "o-1", RecordPayment(approved=True), metadata={"correlation_id": "r-2"})
        self.wait_until(lambda: len(effects_of(self.db, "r-2")) >= 4)
        effects = [row["type"] for row in effects_of(self.db, "r-2")]
        self.assertCountEqual(effects, ["Paid", "Numbered", "Issued", "SaleCompleted"])

    def test_a_summary_keeps_the_totals(self) -> None:
        self.add_paid_order("o-1", "c-1")
        self.add_paid_order("o-2", "c-1")
        rows = self.db.query("select status, orders, amount from orders_by_status")
        self.assertEqual(rows, [{"status": "paid", "orders": 2, "amount": Decimal("23.80")}])

    def test_a_strict_subscription_orders_two_topics(self) -> None:
        written: list[str] = []
        for number in range(10):
            customer = register(self.db, "Ann", f"{number}@example.com")
            self.add_paid_order(f"o-{number}", customer)
            written += [customer, f"o-{number}", f"o-{number}"]
        received: list[str] = []
        self.db.consume("crm", lambda event: received.append(event.key))
        self.db.wait_for_subscription("crm")
        self.assertEqual(received, written)

    def test_other_services_get_their_own_events(self) -> None:
        self.add_paid_order("o-1", "c-1")
        sql = "select type, data from events where topic = 'sales'"
        self.wait_until(lambda: self.db.query(sql))
        self.assertEqual(self.db.query(sql), [{"type": "SaleCompleted", "data": {"order": "o-1", "amount": "11.90"}}])

    def test_a_service_without_entities_consumes(self) -> None:
        self.add_paid_order("o-1", "c-1")
        addr, stop = self.node.addr, threading.Event()
        booked: list[str] = []

        def book_sale(event: Delivery) -> None:
            booked.append(event.type)
            stop.set()

        deadline = threading.Timer(TIMEOUT, stop.set)
        deadline.start()
        self.addCleanup(deadline.cancel)

        subscription = "{kind: subscription, name: bookings, topic: sales, from: start}"
        with start("accounting", [], subscription, addrs=addr) as db:
            db.consume("bookings", book_sale)
            db.wait(stop)

        self.assertEqual(set(booked), {"SaleCompleted"})


class CustomerTest(ApplicationTest):
    def test_each_of_several_addresses_is_unique_until_its_owner_is_erased(self) -> None:
        add_address(self.db, "ann", "home@example.com")
        add_address(self.db, "ann", "work@example.com")
        with self.fails("not_unique"):
            add_address(self.db, "bob", "Work@example.com")
        self.db.erase_owner("customer", "ann")
        self.wait_until(lambda: self.db.owner_erasure("customer", "ann").state != "requested")
        add_address(self.db, "bob", "work@example.com")

    def test_an_address_is_erased_without_its_customer(self) -> None:
        db = self.db
        customer, address = register(db, "Ann", "ann@example.com"), "a-1"
        db.execute(identifiers, address, Claim(customer, "work@example.com"))
        db.erase(identifiers, address)  # the customer remains
        self.wait_until(lambda: self.types("identifier", address) == ["gesta.deleted"])
        self.assertEqual(db.state(customers, customer).state.name, "Ann")

    def test_a_search_finds_a_word_of_a_name(self) -> None:
        ann = register(self.db, "Ann Miller", "ann@example.com")
        register(self.db, "Bob Smith", "bob@example.com")
        self.assertEqual(find_by_name(self.db, "miller"), [{"key": ann, "name": "Ann Miller"}])

    def test_an_address_is_unique_until_its_customer_is_deleted(self) -> None:
        with self.fails("not_found"):
            self.db.state(customers, "nobody")
        ann = register(self.db, "Ann", "Ann@example.com")
        self.assertEqual(find_by_email(self.db, "ANN@example.com"), [{"key": ann, "name": "Ann"}])
        with self.fails("not_unique"):
            register(self.db, "Anna", "ann@example.com")

        self.db.execute(customers, ann, Close())
        self.assertEqual(find_by_email(self.db, "ann@example.com"), [])
        self.assertEqual(self.types("customer", ann), ["Registered", "Closed", "gesta.deleted"])
        with self.fails("gone"):
            self.db.execute(customers, ann, Register("Ann", "ann@example.com"))
        register(self.db, "Anna", "ann@example.com")

    def test_an_outdated_form_conflicts(self) -> None:
        db = self.db
        key = register(db, "Ann", "ann@example.com")
        shown = db.state(customers, key)  # put shown.revision in the form
        db.execute(customers, key, SaveProfile("Anna", "ann@example.com"), expect=shown.revision)
        with self.fails("conflict"):
            db.execute(customers, key, SaveProfile("Ann", "a@example.com"), expect=shown.revision)

    def test_orders_outlive_an_erased_customer(self) -> None:
        db = self.db
        customer = register(db, "Ann", "ann@example.com")
        self.add_paid_order("o-1", customer)
        self.assertEqual(paid_orders(db), [{"key": "o-1", "total": Decimal("11.90"), "name": "Ann"}])
        db.erase_owner("customer", customer)
        self.wait_until(lambda: db.owner_erasure("customer", customer).state != "requested")
        self.assertEqual(paid_orders(db), [{"key": "o-1", "total": Decimal("11.90"), "name": None}])
        self.assertEqual(self.types("customer", customer), ["gesta.deleted"])

    def test_a_watch_sends_the_whole_result_after_a_change(self) -> None:
        key = register(self.db, "Ann", "ann@example.com")
        with closing(profile_updates(self.db, key)) as updates:
            self.assertEqual(next(updates), 'data: [{"name": "Ann", "email": "ann@example.com"}]\n\n')
            self.db.execute(customers, key, SaveProfile("Anna", "ann@example.com"))
            self.assertEqual(next(updates), 'data: [{"name": "Anna", "email": "ann@example.com"}]\n\n')

    def test_merged_customers_share_their_orders(self) -> None:
        ann, duplicate, bob = (register(self.db, name, f"{name}@example.com") for name in ("ann", "anna", "bob"))
        for order, customer in [("o-1", ann), ("o-2", duplicate), ("o-3", bob)]:
            self.add_paid_order(order, customer)
        merge(self.db, duplicate, ann)
        self.assertEqual(orders_of(self.db, ann), [{"key": "o-1"}, {"key": "o-2"}])
        with self.fails("merged"):
            self.db.execute(customers, duplicate, SaveProfile("Anna", "anna@example.com"))

        merge(self.db, ann, bob)
        self.assertEqual([row["key"] for row in orders_of(self.db, bob)], ["o-1", "o-2", "o-3"])
        for survivor in (duplicate, bob):  # each would form a cycle
            with self.fails("merged"):
                merge(self.db, bob, survivor)

    def test_an_earlier_event_gets_the_default_of_a_new_field(self) -> None:
        self.db.append("archive", "c-1", Event("Registered", {"name": "Ann", "email": "ann@example.com"}))
        [stored] = self.db.read("archive", "c-1")
        self.assertEqual(customers.decode_event(stored), Registered("Ann", "ann@example.com", language="en"))


class ResultTest(ApplicationTest):
    def test_a_what_if_scenario_stores_nothing(self) -> None:
        self.db.execute(products, "tea", Restock(10))
        second = self.db.execute(products, "tea", Restock(5))
        self.assertEqual(what_if(self.db, "tea", second.revision, Taken(3)).stock, 7)
        self.assertEqual(self.stock("tea"), 15)

    def test_the_caller_receives_the_invoice_number(self) -> None:
        numbers = [self.db.execute(series, "2027", Issue(order)).reply for order in ("o-1", "o-2")]
        self.assertEqual(numbers, [1, 2])
