/**
 * The state built from the records of `_schemas`. It depends only on the last record of each key and on the order of those records, so
 * compaction does not change it. For that reason DELETE_SUBJECT and CLEAR_SUBJECT are kept, and applied when a version is looked up.
 */
import { contextOf, DEFAULT_CONTEXT, inContext, qualified } from '../names.ts';
import { computeGuid, isSameContent, LATEST, type Md5 } from '../schemas/content.ts';
import type { Config, Mode } from '../settings.ts';
import type { SchemaId } from '../types.ts';
import { keyOf, type RegistryRecord, type SchemaValue, statedGuid } from './records.ts';

/**
 * One version of a subject. Use `RegistryState.isDeleted` to check for a soft delete, because `deleted` reflects only the version's own
 * record.
 */
export interface Version extends SchemaValue {
  readonly subject: string;
  readonly context: string;
  readonly version: number;
  readonly guid: string;
  readonly offset: number;
  readonly timestamp: number;
}

export interface RecordPosition {
  readonly offset: number;
  readonly timestamp: number;
}

/** Whether soft-deleted versions count. */
export type DeletedFilter = 'live' | 'all';

/** The registry's subjects, versions and settings in memory, indexed by id, GUID and reference. Only {@link apply} changes it. */
export class RegistryState {
  readonly configs = new Map<string, Config>();
  readonly modes = new Map<string, Mode>();
  readonly startOffset: number;
  readonly #md5: Md5;
  readonly #subjects = new Map<string, Map<number, Version>>();
  readonly #byId = new VersionIndex();
  readonly #byGuid = new VersionIndex();
  readonly #byReference = new VersionIndex();
  readonly #deletions = new Map<string, { readonly upTo: number; readonly offset: number }>();
  readonly #clearedAt = new Map<string, number>();
  readonly #contexts = new Set<string>();
  readonly #lastIds = new Map<string, number>();
  readonly #lastVersions = new Map<string, number>();
  readonly #otherSpellings = new Map<string, Set<string>>();

  /** `startOffset` is where the log begins. */
  constructor(md5: Md5, startOffset = 0) {
    this.#md5 = md5;
    this.startOffset = startOffset;
  }

  /** Applies one record of the log. `key` is the record's key, exactly as it was written. */
  apply(entry: RegistryRecord, key: string, place: RecordPosition): void {
    this.#noteSpelling(entry, key);
    const { offset } = place;
    if (entry.type === 'SCHEMA') this.#applySchema(entry, place);
    else if (entry.type === 'CONFIG') put(this.configs, entry.subject, entry.value);
    else if (entry.type === 'MODE') put(this.modes, entry.subject, entry.value);
    else if (entry.type === 'CLEAR_SUBJECT') put(this.#clearedAt, entry.subject, entry.value && offset);
    else if (entry.type === 'LAST_ID') raise(this.#lastIds, entry.context, entry.value);
    else if (entry.type === 'CONTEXT') this.#contexts[entry.value ? 'add' : 'delete'](entry.context);
    else if (entry.type === 'LAST_VERSION') raise(this.#lastVersions, entry.subject, entry.value);
    else put(this.#deletions, entry.subject, entry.value === undefined ? undefined : { upTo: entry.value, offset });
  }

  /**
   * Returns every form of the entry's key that occurs in the log. Older registries write the same key as different JSON text. Each form
   * needs its own tombstone, or the old record would come back after compaction.
   */
  spellingsOf(entry: RegistryRecord): string[] {
    const key = keyOf(entry);
    return [...(this.#otherSpellings.get(key) ?? []), key];
  }

  /** Returns the names of the subjects, sorted. */
  subjects(among: DeletedFilter): string[] {
    return [...this.#subjects.keys()].filter((subject) => this.hasSubject(subject, among)).sort();
  }

  hasSubject(subject: string, among: DeletedFilter): boolean {
    for (const version of this.#subjects.get(subject)?.values() ?? []) if (this.#counts(version, among)) return true;
    return false;
  }

  /** Returns a subject's versions, oldest first. */
  versions(subject: string, among: DeletedFilter): Version[] {
    return [...this.#only(this.#subjects.get(subject)?.values(), among)].sort((one, other) => one.version - other.version);
  }

  version(subject: string, number: number, among: DeletedFilter): Version | undefined {
    if (number === LATEST) return this.versions(subject, among).at(-1);
    const version = this.#subjects.get(subject)?.get(number);
    return version !== undefined && this.#counts(version, among) ? version : undefined;
  }

  /**
   * Returns the versions with this id in log order, including soft-deleted ones. It is lazy, because thousands of subjects may share a
   * schema.
   */
  withId(context: string, id: number): Iterable<Version> {
    return this.#only(this.#byId.get(`${id}${context}`), 'all');
  }

  /** Like `withId`, but in all contexts. */
  withGuid(guid: string): Iterable<Version> {
    return this.#only(this.#byGuid.get(guid), 'all');
  }

  referringTo({ subject, version }: Version, among: DeletedFilter): Version[] {
    return [...this.#only(this.#byReference.get(`${version} ${subject}`), among)];
  }

  /** Whether a version that passes the test refers to this one, directly or through others. Soft-deleted versions count. */
  isNeededBy(version: Version, test: (referrer: Version) => boolean): boolean {
    const reached = new Set([version]);
    for (const each of reached) {
      const isLatest = this.version(each.subject, LATEST, 'live') === each;
      for (const referrer of [
        ...this.referringTo(each, 'all'),
        ...(isLatest ? this.referringTo({ ...each, version: LATEST }, 'all') : []),
      ]) {
        if (!reached.has(referrer) && test(referrer)) return true;
        reached.add(referrer);
      }
    }
    return false;
  }

  isDeleted(version: Version): boolean {
    return this.#deletedAt(version) !== undefined;
  }

  /** Returns the names of the contexts, sorted, so the default context is the first. */
  contexts(): string[] {
    return [...new Set([DEFAULT_CONTEXT, ...this.#contexts])].sort();
  }

  /** Returns the default context and every context that has ever had an id, including deleted ones. */
  contextsWithIds(): string[] {
    return [...new Set([DEFAULT_CONTEXT, ...this.#lastIds.keys()])];
  }

  hasContext(context: string): boolean {
    return context === DEFAULT_CONTEXT || this.#contexts.has(context);
  }

  /**
   * Returns the highest schema id that the context may have had in this log, or 0. The result is at least the log's start offset. Each id
   * took one record, so the ids in deleted records cannot exceed that offset.
   */
  lastId(context: string): number {
    return Math.max(this.#lastIds.get(context) ?? 0, this.startOffset);
  }

  ambiguousIds(): SchemaId[] {
    return [...this.#byId.sets()].flatMap((versions) => {
      const [first, ...others] = versions;
      const isAmbiguous = first !== undefined && others.some(({ content }) => content.schema !== first.content.schema);
      return isAmbiguous ? [{ context: first.context, id: first.id }] : [];
    });
  }

  /** The highest version number that the subject ever had, or 0. */
  lastVersion(subject: string): number {
    return this.#lastVersions.get(subject) ?? 0;
  }

  #applySchema({ subject, version: number, value }: RegistryRecord & { type: 'SCHEMA' }, { offset, timestamp }: RecordPosition): void {
    const versions = this.#subjects.get(subject) ?? new Map<number, Version>();
    const old = versions.get(number);
    if (old !== undefined) this.#index(old, 'remove');
    versions.delete(number);
    if (value !== undefined) {
      const guid = statedGuid(value) ?? computeGuid(value.content, this.#md5);
      // Shares the content of an equal version to save memory, because thousands of subjects may have the same schema.
      const [twin] = this.#byGuid.get(guid) ?? [];
      const content = twin !== undefined && isSameContent(twin.content, value.content) ? twin.content : value.content;
      const version = { ...value, content, subject, context: contextOf(subject), version: number, guid, offset, timestamp };
      versions.set(number, version);
      this.#index(version, 'add');
      raise(this.#lastIds, version.context, value.id);
      raise(this.#lastVersions, subject, number);
    }
    put(this.#subjects, subject, versions.size > 0 ? versions : undefined);
  }

  #index(version: Version, change: 'add' | 'remove'): void {
    this.#byId[change](`${version.id}${version.context}`, version);
    this.#byGuid[change](version.guid, version);
    for (const reference of version.content.references)
      this.#byReference[change](`${reference.version} ${qualified(reference.subject, version.context)}`, version);
  }

  #noteSpelling(entry: RegistryRecord, spelling: string): void {
    const key = keyOf(entry);
    if (spelling === key) return;
    const spellings = this.#otherSpellings.get(key) ?? new Set();
    spellings[entry.value === undefined ? 'delete' : 'add'](spelling);
    put(this.#otherSpellings, key, spellings.size > 0 ? spellings : undefined);
  }

  *#only(versions: Iterable<Version> | undefined, among: DeletedFilter): Generator<Version> {
    for (const version of versions ?? []) if (this.#counts(version, among)) yield version;
  }

  #counts(version: Version, among: DeletedFilter): boolean {
    const deletedAt = this.#deletedAt(version);
    if (deletedAt === undefined) return true;
    return (
      among === 'all' && [version.subject, inContext(version.context)].every((scope) => (this.#clearedAt.get(scope) ?? 0) <= deletedAt)
    );
  }

  #deletedAt({ subject, version, deleted, offset }: Version): number | undefined {
    if (deleted) return offset;
    const deletion = this.#deletions.get(subject);
    return deletion !== undefined && deletion.offset > offset && version <= deletion.upTo ? deletion.offset : undefined;
  }
}

class VersionIndex {
  readonly #sets = new Map<string, Set<Version>>();

  get(key: string): ReadonlySet<Version> | undefined {
    return this.#sets.get(key);
  }

  sets(): Iterable<ReadonlySet<Version>> {
    return this.#sets.values();
  }

  add(key: string, version: Version): void {
    this.#sets.getOrInsertComputed(key, () => new Set<Version>()).add(version);
  }

  remove(key: string, version: Version): void {
    const set = this.#sets.get(key);
    if (set?.delete(version) && set.size === 0) this.#sets.delete(key);
  }
}

function put<T>(map: Map<string, T>, key: string, value: T | undefined): void {
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}

function raise(highest: Map<string, number>, key: string, value = 0): void {
  highest.set(key, Math.max(highest.get(key) ?? 0, value));
}
