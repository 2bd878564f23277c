/** One task of a storage source. Each file has its own offset, so a file that arrives late is still read. */
import { messageOf } from '../../base/errors.ts';
import type { SourceBatch, SourceContext } from '../api/connector.ts';
import { ConnectorError, DataError } from '../api/errors.ts';
import type { FileStore, ParquetLibrary, StoredFile } from '../api/file-store.ts';
import { compilePattern } from '../api/pattern.ts';
import type { Data, SourceRecord } from '../api/record.ts';
import { isOwnShare } from '../api/shares.ts';
import { isEnvelope, unwrap } from './envelope.ts';
import { formatByEnding, rowsOf } from './formats/index.ts';
import { joined, parseName } from './paths.ts';
import { type FormatName, formatNamed, routeOf, type SourceConfig } from './settings.ts';

/** The offset of `{ file }`. A file with another version is read from its beginning. */
type Place = { readonly version: string; readonly records: number; readonly done?: boolean };

interface Planned {
  readonly file: StoredFile;
  readonly format: FormatName;
  readonly topic: string;
  /** Set for a backup. */
  readonly partition: number | undefined;
  /** Files with the same one go to the same task, in the order of `first`. */
  readonly series: string;
  readonly first: number;
}

/** Spark and Hadoop keep unfinished files and their own notes under such names, and the HDFS sink under `+tmp`. */
const HIDDEN = /(?:^|\/)(?:[._+][^/]*$|(?:\.|\+tmp\/|_temporary\/|_delta_log\/|_spark_metadata\/))/;
/** What one search holds. The rest comes with the next. */
const MAX_PLANNED = 200_000;

export async function* readFiles(
  context: SourceContext<SourceConfig>,
  store: FileStore,
  parquet: () => Promise<ParquetLibrary>,
): AsyncGenerator<SourceBatch> {
  const { config, retry, sleep, destination } = context;
  const places = new Map<string, Place>();
  const placeOf = ({ path, version }: StoredFile) => {
    const place = places.get(path) ?? (context.offset({ file: path }) as Place | undefined);
    return place?.version === version ? place : undefined;
  };
  for (;;) {
    const { planned, partitions, isCut } = await retry(() => search(context, store, (file) => placeOf(file)?.done !== true));
    for (const [name, count] of partitions) await destination?.ensureTopic({ name, partitions: count });
    for (const each of planned)
      for await (const batch of read(context, store, parquet, each, placeOf(each.file)?.records ?? 0)) {
        places.set(each.file.path, batch.offset);
        yield batch;
      }
    // This tells the worker that an outage is over, even if there was no file.
    yield { records: [] };
    if (!isCut) await sleep(config['poll.interval.ms']);
  }
}

async function search(context: SourceContext<SourceConfig>, store: FileStore, isUnread: (file: StoredFile) => boolean) {
  const { config } = context;
  const plan = planner(config);
  const byOrder = (a: Planned, b: Planned) => a.first - b.first || (a.file.path < b.file.path ? -1 : 1);
  const partitions = new Map<string, number>();
  const planned: Planned[] = [];
  let isCut = false;
  for await (const file of store.files(joined(config['topics.dir']))) {
    const each = file.size > 0 ? plan(file) : undefined;
    if (each?.partition !== undefined) partitions.set(each.topic, Math.max(partitions.get(each.topic) ?? 0, each.partition + 1));
    if (each === undefined || !isOwnShare(context, each.series) || !isUnread(file)) continue;
    if (planned.push(each) < 2 * MAX_PLANNED) continue;
    planned.sort(byOrder).length = MAX_PLANNED;
    isCut = true;
  }
  // After a cut, only the earliest are known to have no gap before them.
  return {
    planned: planned.sort(byOrder).slice(0, isCut ? MAX_PLANNED : undefined),
    partitions: planned.length > 0 ? partitions : [],
    isCut,
  };
}

/** The function returns undefined for a file that is left out. */
function planner(config: SourceConfig): (file: StoredFile) => Planned | undefined {
  const root = joined(config['topics.dir']);
  const routes = config['topic.regex.list'].map(routeOf).map(({ topic, pattern }) => ({ topic, pattern: compilePattern(pattern) }));
  const given = formatNamed(config['format.class'] ?? '');
  return (file) => {
    const below = joined(file.path.slice(root.length));
    const name = below.slice(below.lastIndexOf('/') + 1);
    const byEnding = formatByEnding(name, config['format.bytearray.extension']);
    const routed = routes.find(({ pattern }) => pattern.matches(file.path))?.topic;
    if (config.mode === 'GENERIC') {
      const format = given ?? byEnding;
      if (format === undefined || routed === undefined || HIDDEN.test(below)) return undefined;
      return { file, format, topic: routed, partition: undefined, series: file.path, first: 0 };
    }
    const parsed = parseName(name);
    const topic = routes.length > 0 ? routed : below.includes('/') ? below.slice(0, below.indexOf('/')) : parsed?.topic;
    // The original keeps keys and headers in files of their own.
    const isValues = parsed !== undefined && !/^\.(?:keys|headers)\./.test(parsed.ending) && !below.startsWith('+tmp/');
    if (!isValues || topic === undefined || byEnding === undefined || byEnding !== (given ?? byEnding)) return undefined;
    return { file, format: byEnding, topic, partition: parsed.partition, series: `${topic} ${parsed.partition}`, first: parsed.first };
  };
}

async function* read(
  context: SourceContext<SourceConfig>,
  store: FileStore,
  parquet: () => Promise<ParquetLibrary>,
  { file, format, topic, partition }: Planned,
  stored: number,
): AsyncGenerator<SourceBatch & { readonly offset: Place }> {
  const { config, log } = context;
  const { path, version, size } = file;
  const recordOf = (row: Data): SourceRecord =>
    (config['store.envelope'] ?? (config.mode !== 'GENERIC' && isEnvelope(row)))
      ? { ...unwrap(row), topic, partition }
      : { topic, partition, valueSchema: row.schema, value: row.value };
  let records = 0;
  try {
    for await (const rows of rowsOf(context, format, { size, read: (start, end) => store.read(file, start, end) }, parquet)) {
      const fresh = rows.slice(Math.max(0, stored - records)).map(recordOf);
      records += rows.length;
      if (fresh.length > 0) yield { records: fresh, partition: { file: path }, offset: { version, records } };
    }
  } catch (error) {
    if (!(error instanceof DataError)) throw error;
    const reason = `${store.place} has the file ${path}, which cannot be read after ${records} records. ${messageOf(error)}`;
    if (config['behavior.on.error'] === 'fail') throw new ConnectorError(`${reason} To skip such files, set behavior.on.error=log.`);
    log.warn('storage.file-skipped', { file: path, reason });
  }
  yield { records: [], partition: { file: path }, offset: { version, records, done: true } };
}
