/** Reads from the source's SQL catalog which persistent queries exist, and which topics they use. */
import { FlotillaError } from '../../../../base/errors.ts';
import { CATALOG_TOPIC, topicsOfPlan } from '../../../../contracts/sql-state.ts';
import type { LinkImage } from '../../../../metadata/links.ts';
import { BATCH_OVERHEAD_BYTES, batchSize, decodeBatch, readBatchHeader } from '../../../../record/batch.ts';
import { readMarker } from '../../../../record/marker.ts';
import type { SourceTopic } from '../../mirrors/source.ts';
import type { SyncRound } from '../sync.ts';

/** A persistent query of the source, with the users' topics that it reads and writes. */
export interface SourceQuery {
  readonly id: string;
  readonly application: string;
  readonly topics: readonly string[];
}

/** What a link needs to know of the source's catalog. */
export interface SourceCatalog {
  readonly queries: readonly SourceQuery[];
  /** How many queries the source has ever created. */
  readonly queryCount: number;
  /** False if this release cannot read some queries, which are then missing from `queries`. */
  readonly isComplete: boolean;
}

/** The value of a key: a query, the count of queries, or `unreadable`. */
type Entry = SourceQuery | number | 'unreadable';
/** A change of one key. Without an entry, the key is deleted. */
type Edit = readonly [key: string, entry: Entry | undefined];

const FETCH_LIMITS = { maxBytes: 1 << 20, maxWaitMs: 500 };
const MAX_BATCH_BYTES = 64 << 20;
const decoder = new TextDecoder();

/** The readers by link. They are only a cache, so a new controller reads the catalog again. */
const readers = new WeakMap<LinkImage, CatalogReader>();

/** Returns the source's catalog as it is now. Calls for one link must not overlap. @throws FlotillaError */
export function fetchSourceCatalog(round: SyncRound, topic: SourceTopic): Promise<SourceCatalog> {
  const known = readers.get(round.link);
  const reader = known?.topicId === topic.topicId ? known : new CatalogReader(topic.topicId);
  readers.set(round.link, reader);
  return reader.read(round, topic);
}

/** Applies the committed records of the catalog's topic, and continues at each call where the last one ended. */
class CatalogReader {
  readonly topicId: string;
  readonly #entries = new Map<string, Entry>();
  /** The edits of each producer's open transaction. A link fetches uncommitted records too. */
  readonly #open = new Map<number, Edit[]>();
  #offset = 0;

  constructor(topicId: string) {
    this.topicId = topicId;
  }

  async read(round: SyncRound, { topicId, partitions }: SourceTopic): Promise<SourceCatalog> {
    const { source, signal } = round;
    const { leader = -1, leaderEpoch = -1 } = partitions[0] ?? {};
    if (leader < 0) throw new FlotillaError('LINK_SOURCE_FAILED', `${CATALOG_TOPIC} has no leader at the source.`);
    const partition = { topic: CATALOG_TOPIC, topicId, partition: 0, leaderEpoch };
    const [end = 0] = await source.offsets(leader, [partition], 'end', signal);
    if (end instanceof FlotillaError) throw end;
    const fetcher = this.#offset < end ? source.openFetcher(leader) : undefined;
    try {
      while (fetcher !== undefined && this.#offset < end) {
        const offset = this.#offset;
        const [fetched] = await fetcher.fetch([{ ...partition, offset }], FETCH_LIMITS, signal);
        if (fetched?.error !== undefined) throw fetched.error;
        this.#applyBatches(round, fetched?.records ?? new Uint8Array());
        if (this.#offset === offset) throw new FlotillaError('LINK_SOURCE_FAILED', `The source sends nothing at offset ${offset}.`);
      }
    } finally {
      fetcher?.close();
    }
    const entries = [...this.#entries.values()];
    const queries = entries.filter((entry) => typeof entry === 'object');
    return { queries, queryCount: entries.find((entry) => typeof entry === 'number') ?? 0, isComplete: !entries.includes('unreadable') };
  }

  #applyBatches({ context: { broker } }: SyncRound, bytes: Uint8Array): void {
    for (let at = 0; at + BATCH_OVERHEAD_BYTES <= bytes.length && at + batchSize(bytes, at) <= bytes.length; at += batchSize(bytes, at)) {
      const batch = bytes.subarray(at, at + batchSize(bytes, at));
      const header = readBatchHeader(batch);
      const { producerId, isControl, isTransactional, recordCount } = header;
      const open = isTransactional ? (this.#open.get(producerId) ?? []) : [];
      if (!isControl) {
        const records = decodeBatch(batch, { compression: broker.compression, maxBytes: MAX_BATCH_BYTES }, header);
        for (const { key, value } of records) open.push(...parseEdit(decoder.decode(key ?? undefined), value));
        if (isTransactional) this.#open.set(producerId, open);
        else this.#commit(open);
      } else if (recordCount > 0) {
        if (readMarker(batch).outcome === 'commit') this.#commit(open);
        this.#open.delete(producerId);
      }
      this.#offset = Math.max(this.#offset, header.baseOffset + header.lastOffsetDelta + 1);
    }
  }

  #commit(edits: readonly Edit[]): void {
    for (const [key, entry] of edits) {
      if (entry === undefined) this.#entries.delete(key);
      else this.#entries.set(key, entry);
    }
  }
}

/** Parses a record of the catalog (see `sql/catalog/catalog.ts`). Returns nothing for the kinds of key that a link does not need. */
function parseEdit(key: string, value: Uint8Array | null): Edit[] {
  if (key !== 'counter' && !key.startsWith('query/')) return [];
  if (value === null) return [[key, undefined]];
  try {
    const { version, query, queries } = JSON.parse(decoder.decode(value));
    if (version !== 1) return [[key, 'unreadable']];
    if (key === 'counter') return [[key, Number(queries)]];
    const { reads, writes } = topicsOfPlan(query.plan);
    return [[key, { id: String(query.id), application: String(query.application), topics: [...reads, ...writes].map(String) }]];
  } catch {
    return [[key, 'unreadable']];
  }
}
