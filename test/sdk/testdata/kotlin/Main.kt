import io.github.gestadb.Decision
import io.github.gestadb.Entity
import io.github.gestadb.EntityCommand
import io.github.gestadb.GestaClient
import io.github.gestadb.GestaException
import java.math.BigDecimal

sealed interface Command
data class Add(val name: String, val price: BigDecimal, val note: String? = null) : Command
data object Clear : Command

sealed interface Event
data class Added(val name: String, val price: BigDecimal, val note: String?) : Event
data object Cleared : Event

data class Cart(val items: List<Added> = emptyList())

val carts = Entity.builder("cart", Cart::class.java, Command::class.java, Event::class.java)
    .initial { Cart() }
    .decide { _, command, _ ->
        when (command) {
            is Add -> Decision.accept(Added(command.name, command.price, command.note))
            Clear -> Decision.accept(Cleared)
        }
    }
    .fold { cart, event ->
        when (event) {
            is Added -> Cart(cart.items + event)
            Cleared -> Cart()
        }
    }
    .build()

fun main() {
    val declared = io.github.gestadb.internal.data.Codec.of(Event::class.java).schema(false)
    check("\"const\":\"Cleared\"" in declared) { "an object is not declared: $declared" }
    GestaClient.create().use { gesta ->
        gesta.serve("shop", carts)
        gesta.execute(carts, "ann", Add("tea", BigDecimal("2.50")))
        println(gesta.state(carts, "ann").state)
        try {
            gesta.execute(EntityCommand.of("cart", "ann", "Add", mapOf("name" to "milk")))
        } catch (e: GestaException) {
            println(e.details()["field"])
        }
        gesta.execute(carts, "ann", Clear)
        println(gesta.state(carts, "ann").state)
    }
}
