"""A product, with its price, stock and image."""

import hashlib
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from decimal import Decimal
from functools import reduce
from typing import Annotated

from gestadb import Client, Context, Decision, Entity, GestaError, Rejected
from pydantic import Field


@dataclass(frozen=True)
class Product:
    price: Decimal = Decimal(0)
    stock: int = 0
    image: str = ""


@dataclass(frozen=True)
class SetPrice:
    price: Annotated[Decimal, Field(gt=0)]


@dataclass(frozen=True)
class Restock:
    quantity: Annotated[int, Field(gt=0)]


@dataclass(frozen=True)
class Take:
    quantity: Annotated[int, Field(gt=0, le=100)]
    price: Decimal


@dataclass(frozen=True)
class SetImage:
    name: str


@dataclass(frozen=True)
class PriceChanged:
    price: Decimal


@dataclass(frozen=True)
class Restocked:
    quantity: int


@dataclass(frozen=True)
class Taken:
    quantity: int


@dataclass(frozen=True)
class SoldOut:
    pass


@dataclass(frozen=True)
class ImageSet:
    name: str


type Event = PriceChanged | Restocked | Taken | SoldOut | ImageSet


def decide(product: Product, command: SetPrice | Restock | Take | SetImage, ctx: Context) -> Decision[Event]:
    match command:
        case SetPrice(price):
            return Decision([PriceChanged(price)] if price != product.price else [])
        case Restock(quantity):
            return Decision([Restocked(quantity)])
        case SetImage(name):
            return Decision([ImageSet(name)])
        case Take(price=price) if price != product.price:
            raise Rejected("price_changed", "the price has changed", price=product.price)
        case Take(quantity) if quantity > product.stock:
            raise Rejected("out_of_stock", "there is not enough stock", available=product.stock)
        case Take(quantity):
            taken = Taken(quantity)
            left = fold(product, taken).stock
            return Decision([taken] if left else [taken, SoldOut()], reply=left)


def fold(product: Product, event: Event) -> Product:
    match event:
        case PriceChanged(price):
            return replace(product, price=price)
        case Restocked(quantity):
            return replace(product, stock=product.stock + quantity)
        case Taken(quantity):
            return replace(product, stock=product.stock - quantity)
        case SoldOut():
            return product
        case ImageSet(name):
            return replace(product, image=name)


products = Entity(
    "product",
    state=Product,
    state_version=1,
    commands={"SetPrice": SetPrice, "Restock": Restock, "Take": Take, "SetImage": SetImage},
    events={
        "PriceChanged": PriceChanged,
        "Restocked": Restocked,
        "Taken": Taken,
        "SoldOut": SoldOut,
        "ImageSet": ImageSet,
    },
    decide=decide,
    fold=fold,
)


def take_one(db: Client, product: str, price: Decimal) -> str:
    """Take one item, and return a message for the user."""
    try:
        left = db.execute(products, product, Take(1, price)).reply
    except Rejected as rejection:
        return f"{rejection.rejection_code}: {rejection.message}"
    return f"{left} left"


def set_image(db: Client, product: str, image: bytes, upload: Callable[[str, bytes], None]) -> None:
    """Upload an image to an object store, and record its name."""
    name = hashlib.sha256(image).hexdigest()
    upload(name, image)
    db.execute(products, product, SetImage(name))


def restock_all(db: Client, batch: str) -> None:
    """Add ten items to every product. It is safe to repeat a batch that was interrupted."""

    def restock(key: str) -> None:
        db.execute(products, key, Restock(10), id=batch)

    keys = [row["key"] for row in db.query("select key from products")]
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(restock, keys))  # raises the first error


def what_if(db: Client, key: str, without_revision: int, extra: Event) -> Product:
    events = [products.decode_event(event) for event in db.read("product", key) if event.revision != without_revision]
    return reduce(fold, [*events, extra], Product())


def seed(db: Client) -> None:
    for key, price in [("gift-wrap", Decimal(3)), ("shipping", Decimal(5))]:
        try:
            db.execute(products, key, SetPrice(price), expect="none")
        except GestaError as error:
            if error.code not in ("conflict", "gone"):  # it exists, or has been deleted
                raise
