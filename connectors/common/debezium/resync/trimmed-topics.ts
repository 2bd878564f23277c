/**
 * Notices that a table's topic has lost rows: it was trimmed, by an earlier retention or by a command, or it was deleted. The pages of
 * `{"server": PREFIX, "catalog": "topics", "page": N}` have each topic's id and start, as they were last seen.
 */
import { isOutage, type ResyncSupport, type SourceContext, type Struct, type TopicStart } from 'flotilla/connect';
import type { SnapshotDatabase } from '../incremental/reader.ts';
import { isPageOf, PagedOffset, parsePage } from '../paged-offset.ts';
import type { OffsetChange } from './stale-tables.ts';

type Context = Pick<SourceContext<{ readonly 'topic.prefix': string }>, 'config' | 'offsets' | 'sleep'>;
type Database = Pick<SnapshotDatabase<unknown, unknown>, 'tables' | 'topicOf'>;

/** The tables whose topics have lost rows, and the offsets to store together with their marks. */
export interface Trimmed {
  readonly tables: readonly string[];
  readonly offsets: readonly OffsetChange[];
}

const REVIEW_MS = 30_000;

const listPartition = (server: string) => ({ server, catalog: 'topics' });

function isTopicStart(item: unknown): item is TopicStart {
  const { topic, topicId, start } = (item ?? {}) as Struct;
  return typeof topic === 'string' && typeof topicId === 'string' && Number.isSafeInteger(start);
}

export const isTopicsPartition = (partition: Struct, server: string) => isPageOf(partition, listPartition(server));
export const isTopicsOffset = (offset: Struct) => parsePage(offset, isTopicStart) !== undefined;

/** Has the worker review the tables' topics when the task starts, and then twice a minute. A review runs beside the stream. */
export class TrimmedTopics {
  readonly #context: Context;
  readonly #database: Database;
  readonly #wake: () => void;
  readonly #pages: PagedOffset<TopicStart>;
  /** The topics that existed at the last review. */
  #known: ReadonlyMap<string, TopicStart>;
  #isDue = true;
  /** Returns the result of the review that has ended, or throws its error. */
  #finish: (() => Trimmed) | undefined;

  /** @throws ConnectorError if a stored offset has an unknown form */
  constructor(context: Context, database: Database, wake: () => void) {
    this.#context = context;
    this.#database = database;
    this.#wake = wake;
    this.#pages = new PagedOffset(context, listPartition(context.config['topic.prefix']), isTopicStart);
    this.#known = new Map(this.#pages.stored.map((start) => [start.topic, start]));
  }

  /** Starts a review if one is due. Returns the result of one that has ended. */
  async poll(support: ResyncSupport): Promise<Trimmed | undefined> {
    const result = this.#finish?.();
    this.#finish = undefined;
    if (!this.#isDue) return result;
    this.#isDue = false;
    const tables = await this.#database.tables();
    const sourceTopics = new Map(tables.map((table) => [table, this.#database.topicOf(table)]));
    // The sleep fails only when the task has ended.
    this.#review(support, sourceTopics).catch(() => {});
    return result;
  }

  async #review(support: ResyncSupport, sourceTopics: ReadonlyMap<string, string>): Promise<void> {
    try {
      const starts = await support.review([...sourceTopics.values()]);
      this.#finish = () => this.#compare(sourceTopics, starts);
    } catch (error) {
      // Records may still be flowing during an outage, and the review is repeated soon.
      if (!isOutage(error))
        this.#finish = () => {
          throw error;
        };
    }
    this.#wake();
    await this.#context.sleep(REVIEW_MS);
    this.#isDue = true;
    this.#wake();
  }

  #compare(sourceTopics: ReadonlyMap<string, string>, starts: ReadonlyMap<string, TopicStart>): Trimmed {
    const tables: string[] = [];
    for (const [table, sourceTopic] of sourceTopics) {
      const now = starts.get(sourceTopic);
      if (now !== undefined && hasLostRows(this.#known.get(now.topic), now)) tables.push(table);
    }
    const existing = [...starts.values()].filter(({ topicId }) => topicId !== '');
    this.#known = new Map(existing.map((start) => [start.topic, start]));
    return { tables, offsets: this.#pages.replace(this.#known.values()) };
  }
}

function hasLostRows(before: TopicStart | undefined, now: TopicStart): boolean {
  if (before === undefined) return now.start > 0;
  return now.topicId !== before.topicId || now.start > before.start;
}
