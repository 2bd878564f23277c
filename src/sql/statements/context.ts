/** What a statement runs against. A worker gives it the cluster, and `flotilla sql test` gives it topics in memory. */
import type { RecordHeader } from '../../client/index.ts';
import type { Catalog, CatalogEdit, Owner, PersistentQuery } from '../catalog/catalog.ts';
import type { Source } from '../catalog/source.ts';
import type { EncodedRecord } from '../execution/encoder.ts';
import type { Dialect } from '../expressions/checked.ts';
import type { Registry } from '../formats/layout.ts';
import type { Functions, Host } from '../functions/definition.ts';
import { dialectOfPlan, type Plan } from '../ksql/plan/steps.ts';
import type { PartitionRecords } from '../pull/data.ts';
import { namedDialect, type Settings } from './settings.ts';

export interface TopicFacts {
  readonly partitions: number;
  readonly replicas: number;
}

export interface NewTopic {
  readonly name: string;
  /** Default: the cluster's. */
  readonly partitions: number | undefined;
  readonly replicas: number | undefined;
  readonly configs: Readonly<Record<string, string>>;
}

export interface NewRecord extends EncodedRecord {
  readonly timestamp: number;
}

export interface SampledRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers?: readonly RecordHeader[];
}

/**
 * The topics and the registry as one statement sees them. Every call acts for the statement's caller, and is refused if the caller lacks
 * the right.
 */
export interface Topics {
  readonly registry: Registry;
  /** True in a test case, where a missing topic needs no PARTITIONS, and an existing one may have a different number of partitions. */
  readonly isLenient?: boolean;
  /** Resolves with undefined if the topic does not exist. */
  describe(topic: string): Promise<TopicFacts | undefined>;
  /** Rejects if the caller lacks the right. */
  require(operation: 'describe' | 'read' | 'write' | 'delete', topic: string): Promise<void>;
  /** Creates the topic, unless it exists. */
  create(topic: NewTopic): Promise<void>;
  send(topic: string, records: readonly NewRecord[]): Promise<void>;
  /** The topics that a query may read without a declaration. */
  names(): Promise<readonly string[]>;
  /** Estimates how many records a topic has. Without this method, sources that are separated by commas are joined in the order written. */
  estimateRecords?(topic: string): Promise<number>;
  /** Returns the offsets that each partition has, including open transactions. Undefined in a test case, whose records come later. */
  offsetRanges?(topic: string): Promise<readonly { readonly from: number; readonly to: number }[]>;
  /** Returns the topics' ids by their names. Undefined in a test case, whose topics have none. */
  idsOf?(topics: readonly string[]): Promise<Record<string, string>>;
  /** Returns the topic's own `cleanup.policy`, or else `delete`. Undefined in a test case. */
  cleanupPolicyOf?(topic: string): Promise<string>;
  /** Returns some committed records of a topic. */
  sample(topic: string): Promise<readonly SampledRecord[]>;
  /** Yields the first committed records of each partition from which earlier ones were deleted. Undefined in a test case. */
  oldestRecords?(topic: string): AsyncIterable<PartitionRecords>;
  /** Yields the committed records of a topic in batches, oldest first. */
  scan(topic: string): AsyncIterable<readonly { readonly value: Uint8Array | null }[]>;
}

/** Answers questions about rights. It sees all topics and users, so its answers must not be shown to the caller unfiltered. */
export interface Authorizer {
  /** All topics that have this name in some letter case. */
  topicsNamed(name: string): Promise<readonly string[]>;
  allows(user: Owner, operation: 'describe' | 'read' | 'write', topic: string): Promise<boolean>;
  /** The part of the catalog that the caller may see. */
  visibleTo(caller: Owner, catalog: Catalog): Promise<Catalog>;
  /**
   * Whether the caller has the right to describe this topic, but the worker's own login does not. The topic then looks as if it did not
   * exist.
   */
  isBeyondWorker(topic: string): Promise<boolean>;
  /** Rejects unless the caller may alter the cluster. */
  requireAdministrator(): Promise<void>;
}

/** Everything that a statement runs against: the catalog, the topics, the functions and settings, and the calling user. */
export interface StatementContext {
  /** Undefined in a test case, which has only one user. */
  readonly authorizer?: Authorizer;
  /** Finds a stream that needs no declaration. The only one is the processing log. */
  readonly builtInStream?: (name: string) => Promise<Source | undefined>;
  /** Says whether a query is failing, or has skipped or lost records. Undefined in a test case. */
  readonly conditionOf?: (query: PersistentQuery) => 'failing' | 'incomplete' | 'sound';
  readonly catalog: Catalog;
  readonly topics: Topics;
  readonly functions: Functions;
  readonly host: Host;
  readonly settings: Settings;
  readonly owner: Owner;
  readonly signal: AbortSignal;
}

/** The result of preparing a statement that changes the catalog: its edits, and the work to do before and after storing them. */
export interface CatalogChange {
  readonly edits: readonly CatalogEdit[];
  /** The command's id in the form of ksqlDB's responses, such as ``stream/`ORDERS`/create``. */
  readonly commandId: string;
  readonly message: string;
  readonly warnings?: readonly { readonly message: string }[] | undefined;
  /** The id of the query that the statement starts or replaces. */
  readonly queryId?: string | undefined;
  /** True if IF EXISTS or IF NOT EXISTS has left nothing to do. */
  readonly isSkipped?: boolean | undefined;
  /**
   * The topics whose existing records a new query skips. Their end offsets must be committed for the query's consumer group before the
   * edits are stored.
   */
  readonly skippedTopics?: readonly string[] | undefined;
  /** Creates the topics and schemas that the edits need. It runs after all checks, so that a refused statement leaves none behind. */
  readonly provision?: (() => Promise<void>) | undefined;
  /** A topic to delete, with its subjects in the registry, once the edits are stored. */
  readonly deletedTopic?: string | undefined;
}

/**
 * Returns the rules by which a statement is checked and planned: those that the session names, or else PostgreSQL's. A query that replaces
 * another by default keeps the rules of the `replaced` plan, because that plan's state and columns depend on them.
 */
export function dialectOf(
  { functions, catalog, settings }: Pick<StatementContext, 'functions' | 'catalog' | 'settings'>,
  replaced?: Plan,
): Dialect {
  const usual = replaced === undefined ? 'postgresql' : dialectOfPlan(replaced);
  return { name: namedDialect(settings) ?? usual, functions, types: catalog.types, settings };
}
