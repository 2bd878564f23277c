/** Caches the schema ids that a client writes with registry serdes. Each combination of serde, topic and part is looked up once. */
import type { RecordPart } from '../../schema/framing.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { RecordToSend } from './records.ts';
import type { RegistryLink } from './registry-link.ts';
import type { SendableTopic } from './topic.ts';

/** The bytes with the schema id that begin each encoded key or value, by topic. A promise is a lookup in flight. */
type Ids = Map<string, Uint8Array | Promise<void>>;

export function usesRegistry(topic: SendableTopic): boolean {
  return topic.value.registry !== undefined || topic.key.registry !== undefined;
}

export class SchemaIds {
  static readonly #ofClients = new WeakMap<Cluster, SchemaIds>();
  readonly #cluster: Cluster;
  readonly #ids = { key: new WeakMap<RegistryLink, Ids>(), value: new WeakMap<RegistryLink, Ids>() };

  static of(cluster: Cluster): SchemaIds {
    return SchemaIds.#ofClients.getOrInsertComputed(cluster, () => new SchemaIds(cluster));
  }

  private constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Writes the ids into the bytes from `encodeRecord`. Returns false if an id is not known yet. Then call {@link fetch} and try again. */
  stamp(topic: SendableTopic, record: RecordToSend): boolean {
    return this.#stamp(topic, 'value', record.value) && this.#stamp(topic, 'key', record.key);
  }

  /** Resolves when the ids that the record needs are known, or all ids of the topic if no record is given. Failures are not cached. */
  async fetch(topic: SendableTopic, record?: RecordToSend): Promise<void> {
    for (const part of ['value', 'key'] as const) {
      const link = topic[part].registry;
      if (link !== undefined && record?.[part] !== null) await this.#fetch(link, topic.name, part);
    }
  }

  #stamp(topic: SendableTopic, part: RecordPart, bytes: RecordToSend['key']): boolean {
    const link = topic[part].registry;
    if (link === undefined || !(bytes instanceof Uint8Array)) return true;
    const id = this.#ids[part].get(link)?.get(topic.name);
    if (!(id instanceof Uint8Array)) return false;
    bytes.set(id);
    return true;
  }

  #fetch(link: RegistryLink, topic: string, part: RecordPart): Uint8Array | Promise<void> {
    const ids: Ids = this.#ids[part].get(link) ?? new Map();
    this.#ids[part].set(link, ids);
    const known =
      ids.get(topic) ??
      link.identify({ cluster: this.#cluster, topic, part }).then(
        (id) => void ids.set(topic, id),
        (error: unknown) => {
          ids.delete(topic);
          throw error;
        },
      );
    ids.set(topic, known);
    return known;
  }
}
