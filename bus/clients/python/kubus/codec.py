"""Converts between FlatBuffers and JSON values, as schema.json describes their tables."""
import base64
import json
import struct
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from importlib import resources
from typing import Any

from flatbuffers import Builder, flexbuffers

from .errors import Error

SCHEMA = json.loads(resources.files("kubus").joinpath("schema.json").read_bytes())

Field = dict[str, Any]
_ENUMS: dict[str, list[str]] = SCHEMA["enums"]
_TABLES: dict[str, list[Field]] = SCHEMA["tables"] | {
    "intorstring": [{"id": 0, "name": "number", "type": "i32"}, {"id": 1, "name": "text", "type": "string"}],
    "custom": [{"id": 1, "name": "apiVersion", "type": "string"}, {"id": 2, "name": "kind", "type": "string"},
               {"id": 0, "name": "metadata", "type": "meta.v1.ObjectMeta"}, {"id": 3, "name": "body", "type": "bytes"}]}
# For each type of scalars: its format in `struct`, and its name in the methods of Builder.
_SCALARS = {"bool": ("<?", "Bool"), "u8": ("<B", "Uint8"), "u16": ("<H", "Uint16"), "i32": ("<i", "Int32"), "u32": ("<I", "Uint32"),
            "i64": ("<q", "Int64"), "u64": ("<Q", "Uint64"), "f64": ("<d", "Float64"), "decimal": ("<Q", "Uint64"),
            "time": ("<q", "Int64"), "microtime": ("<q", "Int64")} | dict.fromkeys(_ENUMS, ("<B", "Uint8"))
_TICKS = {"time": timedelta(seconds=1), "microtime": timedelta(microseconds=1)}
EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def decode(table: str, data: bytes) -> dict[str, Any]:
    """Bytes are base64 in objects, and raw in the messages of the bus. Fields that a newer cluster has added are left out."""
    try:
        return _Reader(data, table.startswith("wire.")).table(table, struct.unpack_from("<I", data)[0])
    except (struct.error, ValueError, OverflowError, RecursionError) as problem:
        raise Error("InternalError", f"a message of the bus is not a {table}: {problem}") from None


def decode_custom(group: str, data: bytes) -> dict[str, Any] | None:
    """Returns None for an object of a built-in kind that is newer than the library."""
    try:
        table = decode("custom", data)
    except Error:
        return None
    if not table.get("apiVersion", "").startswith(f"{group}/"):
        return None
    body: dict[str, Any] = flexbuffers.Loads(base64.b64decode(table.pop("body")))
    return table | body


def encode(table: str, value: Mapping[str, Any]) -> bytes:
    """Leaves out fields that are None. BadRequest names a field that is unknown or has the wrong type."""
    writer = _Writer()
    writer.builder.Finish(writer.table(table, value, ""))
    return bytes(writer.builder.Output())


def _scalar(kind: str, number: Any) -> Any:
    if kind in _TICKS:
        text = (EPOCH + number * _TICKS[kind]).isoformat(timespec="seconds" if kind == "time" else "microseconds")
        return text.replace("+00:00", "Z")
    if kind in _ENUMS:
        return _ENUMS[kind][number] if number < len(_ENUMS[kind]) else "Unknown"
    if kind == "decimal":
        return str(number)
    return bool(number) if kind == "bool" else number


def _absent(field: Field) -> Any:
    kind = field["type"]
    if "default" in field:
        return _scalar(kind, field["default"])
    if "always" not in field or "list" in field or "map" in field or kind in _TICKS or kind == "intorstring":
        return None
    if kind in _TABLES:
        return {inner["name"]: value for inner in _TABLES[kind] if (value := _absent(inner)) is not None}
    return _scalar(kind, 0) if kind in _SCALARS else ""


class _Reader:
    def __init__(self, data: bytes, raw: bool) -> None:
        self.data, self.raw = data, raw

    def table(self, name: str, at: int) -> dict[str, Any]:
        vtable = at - struct.unpack_from("<i", self.data, at)[0]
        if vtable < 0:
            raise ValueError("a table begins before the message")
        offsets = struct.unpack_from(f"<{struct.unpack_from('<H', self.data, vtable)[0] // 2}H", self.data, vtable)[2:]
        out = {}
        for field in _TABLES[name]:
            offset = offsets[field["id"]] if field["id"] < len(offsets) else 0
            value = self.field(field, at + offset) if offset else _absent(field)
            if value is not None:
                out[field["name"]] = value
        return out

    def vector(self, pointer: int, size: int) -> range:
        at = pointer + struct.unpack_from("<I", self.data, pointer)[0]
        end = at + 4 + size * struct.unpack_from("<I", self.data, at)[0]
        if end > len(self.data):
            raise ValueError("a vector ends after the message")
        return range(at + 4, end, size)

    def field(self, field: Field, at: int) -> Any:
        kind = field["type"]
        if "list" not in field and "map" not in field:
            return self.value(kind, at)
        items = [self.value(kind, item) for item in self.vector(at, struct.calcsize(_SCALARS[kind][0]) if kind in _SCALARS else 4)]
        return {entry.get("key", ""): entry.get("value") for entry in items} if "map" in field else items

    def value(self, kind: str, at: int) -> Any:
        if kind in _SCALARS:
            return _scalar(kind, struct.unpack_from(_SCALARS[kind][0], self.data, at)[0])
        if kind in _TABLES:
            table = self.table(kind, at + struct.unpack_from("<I", self.data, at)[0])
            return table.get("text", table.get("number", 0)) if kind == "intorstring" else table
        places = self.vector(at, 1)
        content = self.data[places.start:places.stop]
        if kind == "bytes":
            return content if self.raw else base64.b64encode(content).decode()
        return json.loads(content) if kind == "json" else content.decode(errors="replace")


def _require(value: Any, wanted: type | tuple[type, ...], what: str) -> None:
    if not isinstance(value, wanted) or (isinstance(value, bool) and wanted is not bool):
        raise TypeError(f"must be {what}, not {type(value).__name__}")


def _number(kind: str, value: Any) -> Any:
    if kind in _TICKS:
        if (moment := datetime.fromisoformat(value)).tzinfo is None:
            raise ValueError("must be a time with a zone, such as 2026-11-23T05:00:00Z")
        return (moment - EPOCH) // _TICKS[kind]
    if kind in _ENUMS:
        return _ENUMS[kind].index(value)
    if kind == "decimal":
        return int(value or 0)
    if kind == "bool":
        _require(value, bool, "true or false")
    else:
        _require(value, (int, float) if kind == "f64" else int, "a number")
    return value


class _Writer:
    def __init__(self) -> None:
        self.builder = Builder(512)

    def prepend(self, kind: str | None, value: Any) -> None:
        getattr(self.builder, "Prepend" + (_SCALARS[kind][1] if kind in _SCALARS else "UOffsetTRelative"))(value)

    def table(self, name: str, value: Mapping[str, Any], path: str) -> int:
        _require(value, Mapping, "an object")
        fields = {field["name"]: field for field in _TABLES[name]}
        slots = []
        for key, given in value.items():
            inner = f"{path}.{key}".lstrip(".")
            if key not in fields:
                raise Error("BadRequest", f'unknown field "{inner}"')
            if given is None:
                continue
            try:
                slots.append((fields[key], self.field(fields[key], given, inner)))
            except (TypeError, ValueError, struct.error) as problem:
                raise Error("BadRequest", f"{inner}: {problem}") from None
        self.builder.StartObject(max((field["id"] + 1 for field, _ in slots), default=0))
        for field, content in slots:
            self.prepend(None if "list" in field else field["type"], content)
            self.builder.Slot(field["id"])
        return int(self.builder.EndObject())

    def field(self, field: Field, value: Any, path: str) -> Any:
        kind = field["type"]
        if "map" in field:
            _require(value, Mapping, "an object")
            items = [self.table(kind, {"key": key, "value": value[key]}, f"{path}[{key}]") for key in sorted(value)]
        elif "list" in field:
            _require(value, (list, tuple), "a list")
            items = [self.value(kind, item, f"{path}[{i}]") for i, item in enumerate(value)]
        else:
            return self.value(kind, value, path)
        size = struct.calcsize(_SCALARS[kind][0]) if kind in _SCALARS else 4
        self.builder.StartVector(size, len(items), size)
        for item in reversed(items):
            self.prepend(kind, item)
        return self.builder.EndVector()

    def value(self, kind: str, value: Any, path: str) -> Any:
        """Returns a scalar, or the offset of what it has written."""
        if kind in _SCALARS:
            number = _number(kind, value)
            struct.pack(_SCALARS[kind][0], number)  # checks the range
            return number
        if kind == "intorstring":
            value = {"text" if isinstance(value, str) else "number": value}
        if kind in _TABLES:
            return self.table(kind, value, path)
        if kind == "bytes":
            return self.builder.CreateByteVector(value if isinstance(value, bytes) else base64.b64decode(value, validate=True))
        if kind == "json":
            value = json.dumps(value, allow_nan=False)
        _require(value, str, "a string")
        return self.builder.CreateString(value)
