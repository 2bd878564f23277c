/** Checks that the bucket has every object that a committed manifest or a kept backup names, and that no object ever changes. */
import { isSameBytes } from '../../../src/base/bytes.ts';
import { decodeGroupKey, formatGroupKey, type GroupKey } from '../../../src/base/ids.ts';
import { objectKeyOf } from '../../../src/bucket/manifest.ts';
import type { MetadataImage } from '../../../src/metadata/image.ts';
import type { Replica } from '../../../src/raft/types.ts';
import type { RemoteTier } from '../../../src/storage/log/remote-tier.ts';
import type { SimMachine } from '../../../src/testing/world/machine.ts';
import type { SimObject, SimObjectStore, StoreEvent } from '../../../src/testing/world/object-store.ts';
import { Violation } from '../invariants.ts';
import type { BucketReader } from './bucket-reader.ts';

/** Its methods throw a Violation. */
export class NamedObjects {
  readonly #store: SimObjectStore;
  readonly #reader: BucketReader;
  /** The newest manifest that any replica has committed. */
  readonly #manifests = new Map<GroupKey, { readonly index: number; readonly keys: ReadonlySet<string> }>();
  readonly #seen = new WeakSet<RemoteTier>();
  /** By the key of the root. */
  readonly #backups = new Map<string, ReadonlySet<string>>();
  /** The newest that any broker has had. */
  #metadata: MetadataImage | undefined;

  constructor(store: SimObjectStore, reader: BucketReader) {
    this.#store = store;
    this.#reader = reader;
  }

  /** Call after each event on this machine. */
  look({ broker }: SimMachine): void {
    if ((broker?.metadata?.index ?? 0) > (this.#metadata?.index ?? 0)) this.#metadata = broker?.metadata;
    for (const replica of broker?.replicas ?? []) {
      const { remote, lastIndex } = replica.log;
      if (remote === undefined || this.#seen.has(remote)) continue;
      this.#seen.add(remote);
      const isNewest = lastIndex > (this.#manifests.get(replica.group)?.index ?? 0);
      if (isNewest && !this.#isDeleted(replica.group)) this.#committed(replica, remote);
    }
  }

  /** Call when a request has taken effect. */
  changed({ request, key, by }: StoreEvent, before: SimObject | undefined): void {
    if (request === 'delete' && before !== undefined) this.#deleted(key, by.name);
    if (request !== 'put' || key.endsWith('.probe')) return;
    if (before !== undefined && !isSameBytes(before.bytes, this.#store.objects.get(key)?.bytes))
      throw new Violation(`${by.name} overwrote ${key} with other bytes`);
    if (!key.endsWith('.backup')) return;
    const keys = this.#reader.keysOfBackup(key);
    this.#backups.set(key, keys);
    const missing = this.#firstMissing(keys);
    if (missing !== undefined) throw new Violation(`the backup ${key} names ${missing}, which the bucket does not have`);
  }

  /** Whether the bucket has all that the group's manifest names. It may have forgotten segments, which must be uploaded again. */
  isComplete(group: GroupKey): boolean {
    return this.#firstMissing(this.#manifests.get(group)?.keys ?? []) === undefined;
  }

  #committed({ group, log }: Replica, tier: RemoteTier): void {
    const { objects, forgotten } = this.#store;
    const rows = this.#reader.rowsOf(tier);
    this.#manifests.set(group, { index: log.lastIndex, keys: new Set(rows.map(objectKeyOf)) });
    for (const row of rows) {
      const isOnlyCopy = Math.max(row.baseOffset, log.logStartOffset) < Math.min(row.nextOffset, tier.localStartOffset);
      if (objects.has(objectKeyOf(row)) || (forgotten.has(objectKeyOf(row)) && !isOnlyCopy)) continue;
      throw new Violation(`the manifest of ${formatGroupKey(group)} names ${objectKeyOf(row)}, which the bucket does not have`);
    }
  }

  #deleted(key: string, host: string): void {
    this.#backups.delete(key);
    for (const [group, { keys }] of this.#manifests)
      if (keys.has(key) && !this.#isDeleted(group)) throw new Violation(`${host} deleted ${key}, which a committed manifest names`);
    for (const [root, keys] of this.#backups) if (keys.has(key)) throw new Violation(`${host} deleted ${key}, which ${root} names`);
  }

  #firstMissing(keys: Iterable<string>): string | undefined {
    return [...keys].find((key) => !this.#store.objects.has(key));
  }

  #isDeleted(group: GroupKey): boolean {
    return this.#metadata?.topics.has(decodeGroupKey(group).topicId) === false;
  }
}
