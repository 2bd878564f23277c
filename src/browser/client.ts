import { base64Of } from './json.ts';
import { type ConnectOptions, Link } from './link.ts';
import type { ReadOptions, RecordPage, RecordToSend, SendOptions, SentRecord } from './records.ts';
import { type SubscribeOptions, Subscription } from './subscription.ts';

/**
 * Checks the address and the login.
 *
 * ```ts
 * const client = await connect({ url: 'http://127.0.0.1:7101' });
 * await client.send('orders', { key: 'ann', value: { total: 3 } });
 * ```
 * @throws FlotillaError SASL_AUTHENTICATION_FAILED, NETWORK_EXCEPTION (also for a page whose origin is not allowed), INVALID_REQUEST, ABORTED
 */
export async function connect(options: ConnectOptions): Promise<Client> {
  const link = new Link(options);
  const { principal } = await link.request<{ readonly principal: string }>('session', {}, options.signal);
  return new Client(link, principal);
}

/** Made by {@link connect}. It holds no connection, so only subscriptions are closed. */
export class Client {
  /** Who the broker takes the caller for. */
  readonly principal: string;
  readonly #link: Link;

  /** @internal use {@link connect} */
  constructor(link: Link, principal: string) {
    this.#link = link;
    this.principal = principal;
  }

  /**
   * Resolves when the records are acknowledged. It is never tried again, since that could write them twice. Calls that overlap have no order.
   * @throws {@link RefusedError}, whose `progress` says which records went in; FlotillaError NETWORK_EXCEPTION, INVALID_RECORD, ABORTED
   */
  send(topic: string, record: RecordToSend, options?: SendOptions): Promise<SentRecord>;
  send(topic: string, records: readonly RecordToSend[], options?: SendOptions): Promise<SentRecord[]>;
  async send(topic: string, given: RecordToSend | readonly RecordToSend[], { signal, ...query }: SendOptions = {}) {
    const body = [given].flat().map(withBase64);
    const { records } = await this.#link.request<{ readonly records: SentRecord[] }>(recordsOf(topic), query, signal, body);
    return Array.isArray(given) ? records : records[0];
  }

  /** One page of records, without a group. @throws {@link RefusedError}; FlotillaError NETWORK_EXCEPTION, ABORTED */
  read<Value = unknown>(topic: string, { signal, ...query }: ReadOptions = {}): Promise<RecordPage<Value>> {
    return this.#link.request(recordsOf(topic), query, signal);
  }

  /**
   * ```ts
   * for await (const order of client.subscribe('orders', { group: 'billing' })) await bill(order.value);
   * ```
   * @throws FlotillaError INVALID_GROUP_ID, INVALID_REQUEST
   */
  subscribe<Value = unknown>(topics: string | readonly string[], options: SubscribeOptions): Subscription<Value> {
    return new Subscription(this.#link, [topics].flat(), options);
  }
}

function recordsOf(topic: string): string {
  return `topics/${encodeURIComponent(topic)}/records`;
}

/** What is no object stays as it is, for the broker to refuse. */
function withBase64(record: RecordToSend): unknown {
  if (typeof record !== 'object' || record === null) return record;
  const { key, value } = record;
  return {
    ...record,
    ...(key instanceof Uint8Array && { key: undefined, keyBase64: base64Of(key) }),
    ...(value instanceof Uint8Array && { value: undefined, valueBase64: base64Of(value) }),
  };
}
