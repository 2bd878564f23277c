/** Transforms, predicates and converters, and what all plugins have in common. */
import type { Clock } from '../../base/environment.ts';
import type { RecordHeader, SchemaAdmin } from '../../client/index.ts';
import type { Loss } from './loss.ts';
import type { ConnectRecord, Data, Schema, Value } from './record.ts';
import type { ConfigOf, Problem, Settings } from './settings.ts';
import type { System } from './system.ts';

export interface PluginDefinition<Declared extends Settings> {
  /** The name by which a configuration chooses it, such as `file-source`. */
  readonly name: string;
  /**
   * The names of the Java classes that this plugin replaces, so that their configurations work unchanged. A name also works without its
   * package. The first is shown in lists.
   */
  readonly classes?: readonly string[];
  /** One sentence that says what it does. */
  readonly doc: string;
  /** Default: the version of its package. */
  readonly version?: string;
  readonly config: Declared;
  /**
   * Checks rules that involve several keys. It runs only if each key is valid by itself. A problem names its key without a prefix such as
   * `transforms.NAME.`.
   */
  check?(config: ConfigOf<Declared>): readonly Problem[];
}

/** Returns the changed record, or null to drop it. It throws for a record that it cannot handle. */
export type Transform = (record: ConnectRecord) => ConnectRecord | null | Promise<ConnectRecord | null>;
export type Predicate = (record: ConnectRecord) => boolean;

export interface TransformContext {
  readonly clock: Clock;
  /** Shows a warning in the task's status, as a connector's `Context.warn` does. */
  warn(id: string, message: string | undefined): void;
  /**
   * Counts data that the transform leaves out, as a connector's `Context.reportLoss` does. In a source connector, the count is stored
   * together with the record's batch.
   */
  reportLoss(loss: Omit<Loss, 'id'>): void;
}

export interface TransformDefinition<Declared extends Settings = Settings> extends PluginDefinition<Declared> {
  readonly kind: 'transformation';
  /**
   * Whether it turns a table's rows into events that no later record replaces, as the outbox router does. Their topics are not compacted,
   * and their table is not resynced. Default: false.
   */
  readonly makesEvents?: boolean;
  /** Creates the transform. Called once for each task. */
  create(config: ConfigOf<Declared>, context: TransformContext): Transform;
}

export interface PredicateDefinition<Declared extends Settings = Settings> extends PluginDefinition<Declared> {
  readonly kind: 'predicate';
  create(config: ConfigOf<Declared>): Predicate;
}

/** Turns data into bytes and back. Return a promise only when there is something to wait for, such as a new schema. */
export interface Converter {
  /**
   * Converts bytes to a value and its schema. The bytes are a view of a larger buffer, and must not be changed. For a key or a value,
   * `headers` are those of its record.
   */
  read(topic: string, bytes: Uint8Array | null, headers?: readonly RecordHeader[]): Data | Promise<Data>;
  /** Converts a value to bytes. If it returns a string, that is sent as UTF-8. */
  write(topic: string, schema: Schema | undefined, value: Value): Uint8Array | string | null | Promise<Uint8Array | string | null>;
  /**
   * Writes a changed copy of what `read` has returned for `original`, with the same stored schema. A resync makes its deletes that way.
   * Default: `write`.
   */
  writeLike?(topic: string, original: Uint8Array | null, changed: Data): Promise<Uint8Array | string | null>;
}

export interface ConverterContext extends System {
  readonly part: 'key' | 'value' | 'header';
  /** The cluster's schema registry, with the rights of the connector's owner. */
  readonly registry: Pick<SchemaAdmin, 'register' | 'lookUp' | 'get' | 'byId'>;
  readonly signal: AbortSignal;
}

export interface ConverterDefinition<Declared extends Settings = Settings> extends PluginDefinition<Declared> {
  readonly kind: 'converter';
  /** Creates the converter. Each task calls it separately for keys, values and headers. */
  create(config: ConfigOf<Declared>, context: ConverterContext): Converter | Promise<Converter>;
}

/** Defines a transform with a configuration. One without a configuration can be a plain function. */
export function defineTransform<const Declared extends Settings>(
  definition: Omit<TransformDefinition<Declared>, 'kind'>,
): TransformDefinition<Settings> {
  return { ...definition, kind: 'transformation' } as unknown as TransformDefinition;
}

/** Defines a predicate, which chooses the records that a transform applies to. */
export function definePredicate<const Declared extends Settings>(
  definition: Omit<PredicateDefinition<Declared>, 'kind'>,
): PredicateDefinition<Settings> {
  return { ...definition, kind: 'predicate' } as unknown as PredicateDefinition;
}

/** Defines a converter for keys, values and headers. */
export function defineConverter<const Declared extends Settings>(
  definition: Omit<ConverterDefinition<Declared>, 'kind'>,
): ConverterDefinition<Settings> {
  return { ...definition, kind: 'converter' } as unknown as ConverterDefinition;
}
