package io.github.gestadb.tests.values;

import static io.github.gestadb.tests.values.Samples.with;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.fasterxml.jackson.annotation.JsonBackReference;
import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonManagedReference;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.github.gestadb.Data;
import io.github.gestadb.GestaException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.PriorityBlockingQueue;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import tools.jackson.databind.annotation.JsonDeserialize;

class CollectionsTest {
    @RegisterExtension
    final CapturedLog log = new CapturedLog();

    record Side(Map<Integer, String> levels) {}

    record Book(Side bids, Side asks) {}

    record Order(int price) {}

    @Test
    void usesTheInitialStateForEachPath() {
        var shared = new Book(new Side(new TreeMap<>(Comparator.reverseOrder())), new Side(new TreeMap<>()));
        Book book = Handler.load(
                () -> shared,
                "{\"bids\":{\"levels\":{\"1\":\"\",\"2\":\"\"}},\"asks\":{\"levels\":{\"4\":\"\",\"3\":\"\"}}}");
        assertEquals(
                "[2, 1][3, 4]",
                "" + book.bids().levels().keySet() + book.asks().levels().keySet());
        assertEquals(Map.of(), shared.bids().levels());
    }

    @Test
    void separatesFieldsThatInitiallyShareAnObject() {
        Supplier<Book> initial = () -> {
            var empty = new Side(new TreeMap<>());
            return new Book(empty, empty);
        };
        var book = new Book(new Side(with(new TreeMap<>(), 1)), new Side(with(new TreeMap<>(), 2)));
        assertEquals(book, Handler.reload(initial, book));
        log.assertWarnings();
    }

    static final class Desk {
        public Map<String, Integer> scores = new HashMap<>();
        public Set<String> ranking = new TreeSet<>(Comparator.comparing(name -> scores.get(name)));
        public PriorityQueue<Order> orders = new PriorityQueue<>(Comparator.comparingInt(Order::price));
        public SortedSet<Order> sorted = new TreeSet<>(Comparator.comparingInt(Order::price));
        public Map<Integer, String> recent = new LinkedHashMap<>(16, 0.75f, true);
        public Map<String, Set<Integer>> groups = new HashMap<>(Map.of("fixed", new TreeSet<>()));
        public List<Desk> children = new ArrayList<>();
        private Set<Integer> viewed = new TreeSet<>();

        public Set<Integer> getViewed() {
            return Collections.unmodifiableSet(viewed);
        }
    }

    @Test
    void keepsTheBehaviorOfNestedCollections() {
        var child = new Desk();
        child.scores.putAll(Map.of("ann", 3, "bob", 1));
        with(child.ranking, "ann", "bob");
        with(child.orders, new Order(5), new Order(4));
        with(child.sorted, new Order(5), new Order(4));
        with(child.recent, 1, 2);
        var parent = new Desk();
        parent.children.add(child);

        Desk copy = Handler.reload(Desk::new, parent).children.get(0);
        copy.scores.put("cy", 2);
        assertEquals("[bob, cy, ann]", with(copy.ranking, "cy").toString());
        assertEquals(new Order(1), with(copy.orders, new Order(1)).peek());
        assertEquals(new Order(1), with(copy.sorted, new Order(1)).first());
        assertEquals("[2, 1]", with(copy.recent, 1).keySet().toString());
        assertInstanceOf(TreeSet.class, copy.groups.get("fixed"));
        assertInstanceOf(TreeSet.class, copy.viewed);
        log.assertWarnings();
    }

    static final class Shelf {
        public final int id;
        public Set<Integer> slots = new TreeSet<>();

        @JsonCreator
        Shelf(@JsonProperty("id") int id) {
            this.id = id;
        }
    }

    @Test
    void findsTheInitialCollectionWithoutADefaultConstructor() {
        assertInstanceOf(TreeSet.class, Data.of(new Shelf(1)).as(Shelf.class).slots);
    }

    @Test
    void warnsOnceIfTheClassIsUnknown() {
        record Index(Map<String, Set<Integer>> byName) {}
        for (String name : List.of("ann", "bob")) {
            var index = new Index(Map.of(name, with(new TreeSet<>(), 2, 1)));
            assertEquals(index, Handler.reload(() -> new Index(Map.of()), index));
        }
        log.assertWarnings("TreeSet in byName");
    }

    @Test
    void neverDropsStoredElements() {
        record Names(Set<String> names) {}
        Names loaded = Handler.load(
                () -> new Names(new TreeSet<>(String.CASE_INSENSITIVE_ORDER)), "{\"names\":[\"a\",\"A\"]}");
        assertEquals(2, loaded.names().size());
        log.assertWarnings("does not fit");
    }

    @Test
    void refusesElementsThatNothingCanSort() {
        record Orders(SortedSet<Order> all) {}
        assertThrows(
                GestaException.class,
                () -> Data.json("{\"all\":[{\"price\":1}]}").as(Orders.class));
    }

    @Test
    void keepsAnOrderThatTheWriterChose() {
        var desk = new Desk();
        desk.scores = new LinkedHashMap<>();
        List.of("c", "a", "b").forEach(name -> desk.scores.put(name, 0));
        assertEquals("[c, a, b]", Data.of(desk).as(Desk.class).scores.keySet().toString());
        assertEquals(
                "[c, a, b]", Handler.reload(Desk::new, desk).scores.keySet().toString());
    }

    @Test
    void anAnnotationOverridesTheInitialClass() {
        record Tags(
                @JsonDeserialize(as = LinkedHashSet.class) Set<String> all) {}
        assertInstanceOf(
                LinkedHashSet.class,
                Handler.load(() -> new Tags(new HashSet<>()), "{\"all\":[]}").all());
    }

    static final class Tree {
        public int id;

        @JsonBackReference
        public Tree parent;

        @JsonManagedReference
        public Set<Tree> children = new HashSet<>();

        final Object lock = new Object();
        private String cachedLabel;
        private int ticket;

        String label() {
            cachedLabel = cachedLabel == null ? "tree " + id : cachedLabel;
            return cachedLabel;
        }

        int ticket() {
            return ++ticket;
        }
    }

    @Test
    void acceptsCyclesCachesAndElementsWithoutEquals() {
        var root = new Tree();
        for (int i = 0; i < 20; i++) {
            var child = new Tree();
            child.id = i;
            child.parent = root;
            root.children.add(child);
        }
        assertEquals("tree 0", root.label());
        assertEquals(
                Data.of(root).text(), Data.of(Handler.reload(Tree::new, root)).text());

        assertEquals(1, root.ticket());
        assertEquals(
                "data.ticket",
                assertThrows(GestaException.class, () -> Data.of(root))
                        .details()
                        .get("field"));
    }

    @Test
    void warnsAboutComparatorsThatRelease05Dropped() {
        record Quote(Map<Integer, String> bids, Queue<Integer> jobs) {}
        var bids = new TreeMap<Integer, String>(Comparator.reverseOrder());
        var jobs = new PriorityBlockingQueue<Integer>(1, Comparator.reverseOrder());
        var quote = new Quote(Collections.unmodifiableSortedMap(with(bids, 1, 2)), jobs);
        assertEquals("[2, 1]", Data.of(quote).as(Quote.class).bids().keySet().toString());
        log.assertWarnings("in bids", "in jobs");
    }

    @Test
    void warnsIfASnapshotSeparatesASharedObject() {
        record Store(List<Shelf> all, Shelf current) {}
        var shelf = new Shelf(1);
        Handler.reload(() -> new Store(List.of(), shelf), new Store(List.of(shelf), shelf));
        log.assertWarnings("in current is shared");
    }

    @Test
    void takesASnapshotThatLosesAComparator() {
        record Ranks(Map<String, Set<Integer>> byGame) {}
        Set<Integer> scores = new TreeSet<>(Comparator.reverseOrder());
        var ranks = new Ranks(Map.of("go", with(scores, 1, 2)));
        assertEquals(
                "{go=[2, 1]}",
                Handler.reload(() -> new Ranks(Map.of()), ranks).byGame().toString());
        log.assertWarnings("without its comparator");
    }
}
