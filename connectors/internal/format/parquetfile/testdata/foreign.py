"""Rewrites ours.parquet, in the folder that the argument names, with each page version, encoding and codec."""
import sys
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq

folder = Path(sys.argv[1])
file = pq.ParquetFile(folder / "ours.parquet")
table = file.read()


def encodings(**by_type: str) -> dict[str, object]:
    chosen = {c.path: by_type[c.physical_type] for c in file.schema if c.physical_type in by_type}
    return {"use_dictionary": False, "column_encoding": chosen, "store_decimal_as_integer": True}


delta, split = "DELTA_BINARY_PACKED", "BYTE_STREAM_SPLIT"
variants = {
    "dictionary": {"compression": "lz4"},
    "delta": {"compression": "zstd"} | encodings(
        INT32=delta, INT64=delta, BOOLEAN="RLE", BYTE_ARRAY="DELTA_BYTE_ARRAY",
        FIXED_LEN_BYTE_ARRAY="DELTA_BYTE_ARRAY"),
    "split": {"compression": "snappy"} | encodings(
        INT32=split, INT64=split, FLOAT=split, DOUBLE=split, FIXED_LEN_BYTE_ARRAY=split,
        BYTE_ARRAY="DELTA_LENGTH_BYTE_ARRAY"),
    "int96": {"use_deprecated_int96_timestamps": True},
    "millis": {"coerce_timestamps": "ms"},
}
for name, options in variants.items():
    for version in ("1.0", "2.0"):
        with pq.ParquetWriter(folder / f"{name}-{version}.parquet", table.schema, data_page_version=version,
                              data_page_size=2000, write_batch_size=300, **options) as writer:
            writer.write_table(pa.Table.from_batches([], table.schema))
            writer.write_table(table, row_group_size=1100)
