/** Builds the nodes that read a view's inputs. A stream's record adds a row, and a table's record replaces the row of its key. */
import { structuredValues } from '../../../streams/state/values.ts';
import { itemOf } from '../../../streams/topology/item.ts';
import type { Node, Source as NodeSource } from '../../../streams/topology/node.ts';
import { columnsIn, firstColumnOf, type Source } from '../../catalog/source.ts';
import { type DecodedRecord, RowDecoder } from '../../execution/records.ts';
import type { BuildOptions } from '../../ksql/topology/options.ts';
import { keyTypesOf, keyValuesOf } from '../../pull/identities.ts';
import type { Row, Value } from '../../types.ts';
import type { ScanStep } from '../plan/steps.ts';
import { groupIdOf, type RowCodec, rowCodecOf } from './changes.ts';
import { addExchange } from './exchange.ts';
import { addNode, addSource, type ViewGraph } from './operator.ts';
import { addStatefulNode } from './output.ts';
import { LatestRows, type TableRecord } from './table.ts';

/** A decoded record with its position. */
interface ScannedRecord extends DecodedRecord {
  readonly partition: number;
  readonly offset: number;
}

export async function addScan(view: ViewGraph, step: ScanStep, options: BuildOptions): Promise<Node> {
  const { source, table } = step;
  // A table's next record may replace one that fails, so the failure goes to the task that owns the key. See `output.ts`.
  const defersFailures = table !== undefined && view.onError === 'fail';
  const { decode, load } = await openDecoder(step, options, defersFailures);
  let awaitsFirstRecord = source.guess?.wasEmpty === true;
  const read: NodeSource['read'] = (record, _, taskPartition) => {
    if (awaitsFirstRecord && record.value !== null) {
      awaitsFirstRecord = false;
      options.schemas?.onNewSchema();
    }
    const { partition = taskPartition, offset } = record;
    const { key, row, timestamp, misfit } = decode(record, partition);
    if (key === null && table !== undefined) return undefined;
    // A pull query compares the versions of a key by their records' own timestamps, even if the table has a TIMESTAMP column.
    const scanned: ScannedRecord = { key, row, timestamp: table === undefined ? timestamp : record.timestamp, misfit, partition, offset };
    return itemOf(null, undefined, scanned, record.timestamp);
  };
  const records = addSource(view, { topic: source.topic, load, read });
  const codec = rowCodecOf(step.needed, step.width);
  const toChange = table === undefined ? ({ row }: ScannedRecord) => row : compileTableRecord(source, codec, view, defersFailures);
  const rows = addNode<ScannedRecord>(view, { kind: 'decode', parents: [records] }, (context) => ({
    process(record) {
      context.beginRow(1);
      if (record.misfit !== undefined && !defersFailures) context.report(record.misfit);
      const row = toChange(record);
      if (row !== null) context.emit(row, 1);
    },
  }));
  if (table === undefined) return rows;

  const { name, remembersDeletes } = table;
  const compileId = () => (record: Row) => (record as TableRecord)[0];
  const byKey = addExchange(view, rows, { name, codec: structuredValues as RowCodec, compileId });
  const node = { kind: 'table', name, parents: [byKey], layout: 'view table' };
  return addStatefulNode(view, node, (context, output) => new LatestRows(context, output, codec, remembersDeletes));
}

function compileTableRecord(
  source: Source,
  codec: RowCodec,
  { runtime }: ViewGraph,
  defersFailures: boolean,
): (record: ScannedRecord) => TableRecord {
  const valuesOf = keyValuesOf(source);
  const idOf = groupIdOf(keyTypesOf(source), runtime.host);
  return ({ key, row, partition, offset, timestamp, misfit }) => {
    const record: TableRecord = [idOf(valuesOf(key)), partition, offset, timestamp, row && codec.encode(row)];
    if (misfit !== undefined && defersFailures) record.push(misfit.message);
    return record;
  };
}

/**
 * Opens the decoder of a scan. For another view, it knows only the columns that are read, because CREATE OR REPLACE may give the others
 * new types.
 */
async function openDecoder(
  { source, needed, width }: ScanStep,
  { registry, signal, notes, schemas }: BuildOptions,
  defersFailures: boolean,
) {
  if (!source.isView) {
    const decoder = await RowDecoder.open(source, needed, registry, signal, {
      listener: notes?.listenerOf(source, schemas?.onNewField),
      schemas,
      defersFailures,
    });
    return { decode: decoder.decode.bind(decoder), load: decoder.load };
  }
  const firstValue = firstColumnOf(source) + columnsIn(source, 'key').length;
  const known = Array.from({ length: width }, (_, column) => column).filter((column) => column < firstValue || needed.includes(column));
  const columns = source.columns.filter((_, at) => known.includes(firstColumnOf(source) + at));
  const decoder = await RowDecoder.open({ ...source, columns }, undefined, registry, signal, { defersFailures });
  const decode: RowDecoder['decode'] = (record, partition) => {
    const decoded = decoder.decode(record, partition);
    if (decoded.row === null) return decoded;
    const row: Row = new Array(width).fill(null);
    for (const [at, column] of known.entries()) row[column] = decoded.row[at] as Value;
    return { ...decoded, row };
  };
  return { decode, load: decoder.load };
}
