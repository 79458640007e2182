"""Writes records.json: records that Confluent's Python client serialized, and the registry's contents afterwards.

    pip install 'confluent-kafka[avro,protobuf,json]' grpcio-tools
    python generate.py
"""

import hashlib
import importlib
import json
import subprocess
import sys
import tempfile
import threading
import uuid
from datetime import date, datetime, time, timezone
from decimal import Decimal
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

import confluent_kafka
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.confluent import meta_pb2
from confluent_kafka.schema_registry.confluent.type import decimal_pb2
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, timestamp_pb2
from google.type import date_pb2

HERE = Path(__file__).parent

subjects: dict[str, dict[str, Any]] = {}  # each subject has one version
records: list[dict[str, Any]] = []


class Registry(BaseHTTPRequestHandler):
    """The part of a schema registry that serializers use."""

    def respond(self, schema: dict[str, Any] | None) -> None:
        body = json.dumps(schema or {"error_code": 40401, "message": "Subject not found."}).encode()
        self.send_response(200 if schema else 404)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def subject(self) -> str:
        return unquote(urlsplit(self.path).path.split("/")[2])

    def do_GET(self) -> None:
        self.respond(subjects.get(self.subject()))

    def do_POST(self) -> None:
        schema = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        guid = str(uuid.UUID(bytes=hashlib.sha256(self.subject().encode()).digest()[:16]))
        assigned = {"subject": self.subject(), "version": 1, "id": len(subjects) + 1, "guid": guid}
        self.respond(subjects.setdefault(self.subject(), assigned | schema))

    def log_message(self, format: str, *args: Any) -> None:
        pass


def write(name: str, topic: str, serializer: Any, value: Any) -> None:
    headers: list[tuple[str, Any]] = []
    data = serializer(value, SerializationContext(topic, MessageField.VALUE, headers))
    records.append({"name": name, "topic": topic, "value": data.hex(), "header": dict(headers).get("__value_schema_id", b"").hex()})


def record(name: str, /, **fields: Any) -> dict[str, Any]:
    return {"type": "record", "name": name, "fields": [{"name": n, "type": t} for n, t in fields.items()]}


def logical(base: str, name: str, /, **attributes: Any) -> dict[str, Any]:
    return {"type": base, "logicalType": name, **attributes}


def write_avro(client: SchemaRegistryClient) -> None:
    plain = record(
        "shop.Plain", id="string", smallest="long", largest="long", count="int", ratio="float", weight="double",
        paid="boolean", signature="bytes", code={"type": "fixed", "name": "Code", "size": 2},
        state={"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]}, tags={"type": "array", "items": "string"},
        counts={"type": "map", "values": "int"}, note=["null", "string"], either=["null", "string", "long"],
    )
    write("avro", "plain", AvroSerializer(client, json.dumps(plain)), {
        "id": 'o-1 "\u00fc"\n', "smallest": -2**63, "largest": 2**63 - 1, "count": -2**31, "ratio": 0.1, "weight": 1e300,
        "paid": True, "signature": b"\x00\xff", "code": b"ab", "state": "PAID", "tags": ["a", "b"], "counts": {"x": 1, "y": 2},
        "note": None, "either": 2**53 + 1,
    })

    types = record(
        "Logical", total=logical("bytes", "decimal", precision=38, scale=10),
        refund=logical("fixed", "decimal", name="Money", size=8, precision=18, scale=2), day=logical("int", "date"),
        opens=logical("int", "time-millis"), closes=logical("long", "time-micros"), placed=logical("long", "timestamp-millis"),
        born=logical("long", "timestamp-micros"), local=logical("long", "local-timestamp-micros"), id=logical("string", "uuid"),
    )
    write("avro logical types", "logical", AvroSerializer(client, json.dumps(types)), {
        "total": Decimal("1234567890123456789012345678.0123456789"), "refund": Decimal("-0.50"), "day": date(1969, 12, 31),
        "opens": time(8, 30, 0, 1000), "closes": time(23, 59, 59, 999999),
        "placed": datetime(2026, 1, 2, 3, 4, 5, 678000, timezone.utc), "born": datetime(1901, 2, 3, 4, 5, 6, 7, timezone.utc),
        "local": datetime(2026, 1, 2, 3, 4, 5, 6), "id": uuid.UUID(int=1),
    })

    client.register_schema("address", Schema(json.dumps(record("shop.Address", city="string")), "AVRO"))
    tree = record("shop.Tree", address="Address", next=["null", "Tree"], event=[record("Paid", at="int"), record("Sent", at="int")])
    schema = Schema(json.dumps(tree), "AVRO", [SchemaReference("shop.Address", "address", 1)])
    last = {"address": {"city": "Rome"}, "next": None, "event": ("shop.Paid", {"at": 1})}
    write("avro references", "tree", AvroSerializer(client, schema), {"address": {"city": "Oslo"}, "next": last, "event": ("shop.Sent", {"at": 2})})

    write("avro header", "text", AvroSerializer(client, '"string"', conf={"schema.id.serializer": header_schema_id_serializer}), "o-1")


def write_protobuf(client: SchemaRegistryClient) -> None:
    with tempfile.TemporaryDirectory() as out:
        imports = descriptor_pb2.FileDescriptorSet()
        for module in descriptor_pb2, timestamp_pb2, date_pb2, meta_pb2, decimal_pb2:
            module.DESCRIPTOR.CopyToProto(imports.file.add())
        protoc = [sys.executable, "-m", "grpc_tools.protoc"]
        subprocess.run([*protoc, f"-I{HERE}", f"--python_out={out}", "customer.proto"], check=True)
        Path(out, "imports").write_bytes(imports.SerializeToString())
        subprocess.run([*protoc, f"-I{HERE}", f"--descriptor_set_in={out}/imports", f"--python_out={out}", "order.proto"], check=True)
        sys.path.append(out)
        for name, module in ("confluent.meta_pb2", meta_pb2), ("confluent.type.decimal_pb2", decimal_pb2):
            sys.modules[name.rpartition(".")[0]] = sys.modules[module.__name__.rpartition(".")[0]]
            sys.modules[name] = module
        shop = importlib.import_module("order_pb2")

    write("protobuf", "order", ProtobufSerializer(shop.Order, client), shop.Order(
        order_id="o-1", smallest=-2**63, largest=2**64 - 1,
        total={"value": (-1234567890123456789012).to_bytes(9, "big", signed=True), "precision": 22, "scale": 2},
        placed={"seconds": 1767323045, "nanos": 1}, due={"year": 2026, "month": 2, "day": 3}, customer={"name": "Ann"},
        counts={"x": 1}, state="PAID", signature=b"\x00\xff",
    ))
    parcel = shop.Shipment.Parcel(weights=[{"value": b"\x00\x80", "precision": 3, "scale": 1}])
    write("protobuf nested", "order", ProtobufSerializer(shop.Shipment.Parcel, client), parcel)
    write("protobuf header", "order", ProtobufSerializer(shop.Shipment.Parcel, client, {"schema.id.serializer": header_schema_id_serializer}), parcel)


def write_json(client: SchemaRegistryClient) -> None:
    client.register_schema("buyer", Schema(json.dumps({"type": "object", "required": ["name"]}), "JSON"))
    properties = {"total": {"type": "integer", "connect.index": 0}, "buyer": {"$ref": "buyer.json"}}
    schema = Schema(json.dumps({"title": "Invoice", "properties": properties}), "JSON", [SchemaReference("buyer.json", "buyer", 1)])
    write("json", "invoice", JSONSerializer(schema, client), {"total": 2**63 - 1, "buyer": {"name": "Ann"}})


def main() -> None:
    server = HTTPServer(("127.0.0.1", 0), Registry)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    client = SchemaRegistryClient({"url": f"http://127.0.0.1:{server.server_port}"})
    write_avro(client)
    write_protobuf(client)
    write_json(client)
    result = {"client": "confluent-kafka " + confluent_kafka.__version__, "schemas": list(subjects.values()), "records": records}
    (HERE / "records.json").write_text(json.dumps(result, indent=1) + "\n")


if __name__ == "__main__":
    main()
