/** Creates each index or data stream before its first record, and gives it a mapping if it has none. */
import { ConnectorError, plainJson, type SinkContext, type SinkRecord } from 'flotilla/connect';
import { PartialCopyGuard } from '../common/earlier-records.ts';
import type { BulkAction, IndexTarget } from './action.ts';
import { mappingOf, PLAIN_COPY_MAPPING } from './document.ts';
import type { Answer, Server } from './server.ts';
import { type Config, isDataStream } from './settings.ts';

/** Bounds the caches of indices, because a router can make a new index every hour. */
export const MAX_REMEMBERED = 10_000;

export class Indices {
  readonly #server: Server;
  readonly #guard: PartialCopyGuard;
  readonly #config: Config;
  /** The indices that exist, and whether each has a mapping. */
  readonly #known = new Map<string, boolean>();

  constructor(server: Server, context: SinkContext<Config>) {
    this.#server = server;
    this.#guard = new PartialCopyGuard(context, ({ topic }) => [topic]);
    this.#config = context.config;
  }

  async prepare(actions: readonly BulkAction[]): Promise<void> {
    for (const { target, record, verb } of actions) {
      const known = this.#known.get(target.index);
      if (known === true) continue;
      const { form } = target;
      const ofSchema = record.valueSchema?.type === 'struct' ? record.valueSchema : undefined;
      const isMapped = form.isMapped && verb !== 'delete' && (ofSchema !== undefined || form.isCopy);
      if (known === false && !isMapped) continue;
      const mapping = isMapped ? plainJson(undefined, ofSchema ? mappingOf(ofSchema, form) : PLAIN_COPY_MAPPING) : undefined;
      await this.#prepare(target, record, mapping);
      if (this.#known.size >= MAX_REMEMBERED) this.#known.clear();
      this.#known.set(target.index, isMapped);
    }
  }

  /** Call it when an index has been deleted, so that it is created again. */
  forget(index: string): void {
    this.#known.delete(index);
  }

  async #prepare({ index, form }: IndexTarget, first: SinkRecord, mapping: string | undefined): Promise<void> {
    const path = `/${encodeURIComponent(index)}`;
    let found = await this.#server.request('GET', `${path}/_mapping`);
    if (found.status === 404) {
      if (this.#config['external.resource.usage'] !== 'disabled')
        throw new ConnectorError(`${index} does not exist. Create it, or correct topic.to.external.resource.mapping.`);
      const exists = async () => (await this.#server.request('GET', `${path}/_mapping`)).status !== 404;
      if (form.isCopy) await this.#guard.check({ id: first.topic, title: `The index ${index}`, first, exists });
      const isStream = isDataStream(this.#config);
      const created = await this.#server.request('PUT', isStream ? `/_data_stream${path}` : path);
      const advice = isStream ? 'A data stream needs an index template that matches its name.' : "Create it, or check the user's rights.";
      if (created.error?.type !== 'resource_already_exists_exception') demand(created, `${index} cannot be created`, advice);
      // Reads the mapping again, because an index template may have given the new index one.
      found = await this.#server.request('GET', `${path}/_mapping`);
    }
    // A user who may only write does not need to see the mapping.
    if (found.status === 403 && mapping === undefined) return;
    demand(found, `The mapping of ${index} cannot be read`, "Check connection.url and the user's rights.");
    const indices = Object.values(found.json ?? {}) as ({ mappings?: object } | null)[];
    if (mapping === undefined || indices.some((each) => Object.keys(each?.mappings ?? {}).some((key) => key !== '_meta'))) return;
    const put = await this.#server.request('PUT', `${path}/_mapping`, mapping);
    demand(put, `The mapping of ${index} cannot be set`, 'Set it yourself, or set schema.ignore=true.');
  }
}

export function demand({ status, json, summary }: Answer, what: string, advice: string): void {
  if (status !== 200 || json === undefined) throw new ConnectorError(`${what}: ${summary}. ${advice}`);
}
