"""The application that the modules form together."""

from pathlib import Path
from typing import Any

from gestadb import Entity

from .approvals import approvals
from .cards import cards
from .contacts import contacts, drafts
from .customers import customers
from .documents import documents
from .employees import employees
from .expenses import expenses
from .exports import exports
from .identifiers import identifiers
from .invoices import invoices, series
from .jobs import jobs
from .logins import logins
from .offers import offers
from .orders import orders
from .parcels import parcels
from .payers import payers
from .periods import periods
from .products import products
from .projects import projects, tasks
from .rooms import rooms
from .suppliers import suppliers
from .warehouses import warehouses

RESOURCES = Path(__file__).with_name("resources.yaml")

KINDS: list[Entity[Any, Any, Any]] = [
    approvals,
    cards,
    contacts,
    customers,
    documents,
    drafts,
    employees,
    expenses,
    exports,
    identifiers,
    invoices,
    jobs,
    logins,
    offers,
    orders,
    parcels,
    payers,
    periods,
    products,
    projects,
    rooms,
    series,
    suppliers,
    tasks,
    warehouses,
]
