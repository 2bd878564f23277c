"""`read PATH` prints the rows of a file of Avro or Parquet as Python shows them. `write PATH` makes such a file as other programs do."""
import datetime, decimal, sys
import fastavro, pyarrow, pyarrow.parquet

verb, path = sys.argv[1:]
if verb == 'read' and path.endswith('.avro'):
    with open(path, 'rb') as file:
        rows = list(fastavro.reader(file))
elif verb == 'read':
    rows = pyarrow.parquet.read_table(path).to_pylist()
else:
    rows = []
    row = {'id': 2**63 - 1, 'price': decimal.Decimal('-0.000000001'), 'tags': ['a', None], 'counts': {'x': 1},
           'at': datetime.datetime(2026, 1, 31, 23, 59, 59, 123456, datetime.timezone.utc)}
    if path.endswith('.avro'):
        types = {'id': 'long', 'price': {'type': 'bytes', 'logicalType': 'decimal', 'precision': 30, 'scale': 9},
                 'tags': {'type': 'array', 'items': ['null', 'string']}, 'counts': {'type': 'map', 'values': 'int'},
                 'at': {'type': 'long', 'logicalType': 'timestamp-micros'}}
        schema = {'type': 'record', 'name': 'Row', 'fields': [{'name': name, 'type': kind} for name, kind in types.items()]}
        with open(path, 'wb') as file:
            fastavro.writer(file, schema, [row] * 3, codec='snappy', sync_interval=1)
    else:
        types = {'id': pyarrow.int64(), 'price': pyarrow.decimal128(30, 9), 'tags': pyarrow.list_(pyarrow.string()),
                 'counts': pyarrow.map_(pyarrow.string(), pyarrow.int32()), 'at': pyarrow.timestamp('us', 'UTC')}
        table = pyarrow.Table.from_pylist([row] * 3, pyarrow.schema(types.items()))
        pyarrow.parquet.write_table(table, path, compression=path.split('.')[-2], row_group_size=2)
for row in rows:
    for name, value in row.items():
        print(name, value)
