"""Superset against a real node, through the HTTP API that its web interface uses."""

from datetime import UTC, datetime

import pytest

CONFIG = """
SECRET_KEY = "a key that is used only by this test"
WTF_CSRF_ENABLED = False
TALISMAN_ENABLED = False
"""


class Superset:
    def __init__(self, client, url):
        self.client = client
        client.post("/login/", data={"username": "admin", "password": "admin"})
        self.database = self.call("POST", "database/", database_name="shop", sqlalchemy_uri=url)["id"]

    def call(self, method, path, **body):
        response = self.client.open("/api/v1/" + path, method=method, json=body or None)
        assert response.status_code in (200, 201), response.text
        return response.json

    def dataset(self, name, **more):
        return self.call("POST", "dataset/", database=self.database, schema="main", table_name=name, **more)["id"]

    def lab(self, sql):
        result = self.call("POST", "sqllab/execute/", database_id=self.database, sql=sql, queryLimit=1000)
        return [tuple(row[column["name"]] for column in result["columns"]) for row in result["data"]]

    def chart(self, dataset, **query):
        (result,) = self.call("POST", "chart/data", datasource={"id": dataset, "type": "table"}, queries=[query])[
            "result"
        ]
        return {tuple(row[name] for name in result["colnames"]) for row in result["data"]}


@pytest.fixture(scope="module")
def superset(shop, tmp_path_factory):
    home = tmp_path_factory.mktemp("superset")
    (home / "config.py").write_text(CONFIG)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SUPERSET_HOME", str(home))
        patch.setenv("SUPERSET_CONFIG_PATH", str(home / "config.py"))
        from flask_appbuilder import Model
        from superset import appbuilder, db, security_manager
        from superset.app import create_app

        app = create_app()
        with app.app_context():
            Model.metadata.create_all(db.engine)
            appbuilder.add_permissions(update_perms=True)
            security_manager.sync_role_definitions()
            role = security_manager.find_role("Admin")
            security_manager.add_user("admin", "Test", "Admin", "admin@example.com", role, "admin")
        yield Superset(app.test_client(), f"gesta://{shop.addr}")


@pytest.fixture(scope="module")
def orders(superset):
    return superset.dataset("orders")


def metric(aggregate, column):
    return {"expressionType": "SIMPLE", "aggregate": aggregate, "column": {"column_name": column}, "label": "value"}


def axis(column, grain):
    return {"columnType": "BASE_AXIS", "sqlExpression": column, "label": column, "timeGrain": grain}


def where(column, operator, value):
    return [{"col": column, "op": operator, "val": value}]


def millis(*parts):
    return datetime(*parts, tzinfo=UTC).timestamp() * 1000


def test_tables(superset):
    assert "Gesta" in [kind["name"] for kind in superset.call("GET", "database/available/")["databases"]]
    tables = superset.call("GET", f"database/{superset.database}/tables/?q=(schema_name:main)")["result"]
    assert [table["value"] for table in tables] == ["broken", "events", "lines", "orders", "readings"]
    for table in tables:
        described = superset.call(
            "GET", f"database/{superset.database}/table_metadata/?schema=main&name={table['value']}"
        )
        assert "key" in [column["name"] for column in described["columns"]]
        assert superset.lab(described["selectStar"])


def test_sql_lab_keeps_the_limit(superset):
    assert superset.lab("select key from orders order by total desc limit 2") == [("o-3",), ("o-2",)]
    assert len(superset.lab("select key from readings")) == 1000


def test_sql_lab_explains(superset):
    assert "orders" in superset.lab("explain query plan select * from orders")[0][-1]


@pytest.mark.parametrize(
    ("expression", "value"),
    [
        ("info ->> 'code'", "12"),
        ("json_extract(info, '$.code')", "12"),
        ("json_array_length(info -> 'tags')", 1),
        ("info", '{"tags":["gift"],"rush":true,"code":"12"}'),
        ("cast(total / 3 as decimal(10, 2))", 3.17),
        ("strftime('%d', placed, '+1 hour')", "01"),
        ("count(distinct key) + count(*) filter (where paid) + row_number() over (order by key)", 3),
        ("(select group_concat(quantity, '' order by quantity desc) from lines)", "21"),
    ],
)
def test_sql_lab_preserves_expressions(superset, expression, value):
    assert superset.lab(f"select {expression} as value from orders where key = 'o-1'") == [(value,)]


def test_time_grains(superset, orders):
    query = {
        "metrics": [metric("SUM", "total")],
        "filters": where("placed", "TEMPORAL_RANGE", "2026-02-28 : 2026-03-02"),
    }
    days = superset.chart(orders, columns=[axis("placed", "P1D")], **query)
    assert days == {(millis(2026, 2, 28), 9.5), (millis(2026, 3, 1), 350.1)}
    for grain, _ in superset.call("GET", f"dataset/{orders}")["result"]["time_grain_sqla"]:
        periods = superset.chart(orders, columns=[axis("placed", grain)], **query)
        assert all(start for start, _ in periods), grain
        assert sum(total for _, total in periods) == pytest.approx(359.6), grain


def test_local_days(superset):
    dataset = superset.dataset("local", sql="select placed from orders")
    column = {
        "column_name": "day",
        "expression": "at_zone(placed, 'Europe/Berlin')",
        "type": "DATETIME",
        "is_dttm": True,
    }
    superset.call("PUT", f"dataset/{dataset}", columns=[column])
    filters = where("day", "TEMPORAL_RANGE", "2026-03-01 : 2026-03-02")
    days = superset.chart(dataset, columns=[axis("day", "P1D")], metrics=["count"], filters=filters)
    assert days == {(millis(2026, 3, 1), 2)}


def test_filters(superset, orders):
    for filters, key in [
        (where("amount", ">", "15"), "o-2"),
        (where("total", "<", "50"), "o-1"),
        (where("paid", "==", "true"), "o-1"),
        (where("placed", ">=", millis(2026, 3, 1, 9) + 1), "o-3"),
    ]:
        assert superset.chart(orders, columns=["key"], filters=filters) == {(key,)}


def test_virtual_dataset(superset):
    dataset = superset.dataset(
        "newest", sql="select key, amount, coalesce(total, 0) as due from orders order by key desc"
    )
    assert superset.chart(dataset, columns=["key"], filters=where("amount", ">", "15")) == {("o-2",)}
    assert superset.chart(dataset, metrics=[metric("MAX", "due")]) == {(250,)}
