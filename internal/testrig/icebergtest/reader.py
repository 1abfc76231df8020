"""Reads tables with PyIceberg. The argument has the catalog's properties, and each line of input has one command."""
import json
import math
import sys
import uuid
from collections.abc import Iterator
from typing import Any

import pyarrow as pa
from pyiceberg import expressions, types
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.table import Table


def literal(value: pa.Scalar) -> Any:
    return value.value if pa.types.is_temporal(value.type) else value.as_py()


def plain(kind: types.IcebergType, value: pa.Scalar) -> Any:
    """Returns a value in the form that the Go type Row describes."""
    if not value.is_valid:
        return None
    if isinstance(kind, types.StructType):
        return {f.name: plain(f.field_type, value[i]) for i, f in enumerate(kind.fields)}
    if isinstance(kind, types.ListType):
        return [plain(kind.element_type, item) for item in value.values]
    if isinstance(kind, types.MapType):
        return [[plain(kind.key_type, entry[0]), plain(kind.value_type, entry[1])] for entry in value.values]
    v = literal(value)
    if isinstance(kind, types.UUIDType):
        return str(uuid.UUID(bytes=v) if isinstance(v, bytes) else v)
    if isinstance(kind, types.DecimalType):
        return format(v, "f")
    if isinstance(v, float) and not math.isfinite(v):
        return json.dumps(v)
    return v.hex() if isinstance(v, bytes) else v


def rows(table: Table, branch: str) -> Iterator[Any]:
    if branch not in table.refs():
        return
    scan = table.scan() if branch == "main" else table.scan().use_ref(branch)
    kind = scan.projection().as_struct()
    for batch in scan.to_arrow().to_batches():
        yield from (plain(kind, row) for row in batch.to_struct_array())


def filters(table: Table) -> Iterator[str]:
    """Yields a message for each filter whose scan differs from the filtered full scan."""
    full = table.scan().to_arrow()
    for field in table.schema().fields:
        name, kind = field.name, field.field_type
        # PyIceberg cannot filter by these columns.
        if not kind.is_primitive or not name.isidentifier() or str(kind) == "uuid" or str(kind).endswith("_ns"):
            continue
        present = [literal(v) for v in full[name].drop_null()]
        values = sorted(v for v in present if v == v)
        counts = [(expressions.IsNull(name), full[name].null_count)]
        if len(values) < len(present):
            counts.append((expressions.IsNaN(name), len(present) - len(values)))
        tests = (expressions.LessThanOrEqual, expressions.EqualTo, expressions.GreaterThanOrEqual)
        for test, i in zip(tests, (0, len(values) // 2, -1)):
            if values and values[i] not in (math.inf, -math.inf):
                counts.append((test(name, values[i]), values.count(values[i])))
        for condition, want in counts:
            got = table.scan(row_filter=condition, selected_fields=(name,)).to_arrow().num_rows
            if got != want:
                yield f"{condition} finds {got} rows, want {want}"


catalog = RestCatalog("test", **json.loads(sys.argv[1]))
for line in sys.stdin:
    command = json.loads(line)
    run = {"rows": rows, "filters": filters}[command["op"]]
    print(json.dumps(list(run(catalog.load_table(command["table"]), *command.get("args", [])))), flush=True)
