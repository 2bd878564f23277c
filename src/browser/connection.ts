/** One WebSocket of a subscription, from its opening to its end. */
import { FlotillaError } from '../base/errors.ts';
import { refusalOf } from './errors.ts';
import { parse } from './json.ts';
import type { ReadRecord } from './records.ts';

/** Partitions that come or go. After `revoking`, records in hand can still be acknowledged. After `lost` they are another member's. */
export interface RebalanceEvent {
  readonly kind: 'assigned' | 'revoking' | 'lost';
  readonly partitions: readonly { readonly topic: string; readonly partition: number }[];
}

type Message =
  | { readonly type: 'records'; readonly records: readonly ReadRecord[] }
  | { readonly type: RebalanceEvent['kind']; readonly partitions: RebalanceEvent['partitions'] }
  | { readonly type: 'ready' | 'alive' | 'error' };

/** A broker says something every 15 seconds. */
const SILENCE_MS = 45_000;
/** For the last commit. */
const LEAVE_MS = 10_000;

export class Connection {
  /** What came and was not handed out. The broker's window bounds it. */
  records: ReadRecord[] = [];
  /** The group has let this member in. */
  hasWorked = false;
  wasOpen = false;
  /** Why it ended. Null: the broker closed it after `leave`. */
  end: FlotillaError | null | undefined;
  readonly #socket: WebSocket;
  readonly #onRebalance: (event: RebalanceEvent) => void;
  readonly #waiting: (() => void)[] = [];
  readonly #acknowledged: object[] = [];
  #isLeaving = false;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(socket: WebSocket, onRebalance: (event: RebalanceEvent) => void) {
    this.#socket = socket;
    this.#onRebalance = onRebalance;
    const lost = () => new FlotillaError('NETWORK_EXCEPTION', 'The connection to the broker was lost.');
    socket.addEventListener('open', () => {
      this.wasOpen = true;
    });
    socket.addEventListener('message', ({ data }) => this.#receive(parse(String(data)) as Message));
    socket.addEventListener('error', () => this.#finish(lost()));
    socket.addEventListener('close', ({ code }) => this.#finish(this.#isLeaving && code === 1000 ? null : lost()));
    this.#expectWithin(SILENCE_MS);
  }

  /** Resolves when there are more records, or it has ended. */
  changed(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** Those of one turn share a message. */
  acknowledge({ topic, partition, offset }: ReadRecord): void {
    if (this.#acknowledged.push({ topic, partition, offset }) === 1) setTimeout(() => this.#flush());
  }

  /** Resolves when the broker has committed and left the group, or the connection has ended. */
  async leave(): Promise<void> {
    if (this.end === undefined && !this.#isLeaving) {
      this.#flush();
      this.#isLeaving = true;
      this.records = [];
      this.#expectWithin(LEAVE_MS);
      if (this.wasOpen) this.#socket.send('{"type":"leave"}');
      else this.#finish(null);
    }
    while (this.end === undefined) await this.changed();
  }

  #flush(): void {
    const records = this.#acknowledged.splice(0);
    if (records.length > 0 && this.end === undefined && !this.#isLeaving) this.#socket.send(JSON.stringify({ type: 'ack', records }));
  }

  #receive(message: Message): void {
    if (message.type === 'error') this.#finish(refusalOf(message));
    if (this.end !== undefined || this.#isLeaving) return;
    this.#expectWithin(SILENCE_MS);
    this.hasWorked ||= message.type !== 'ready';
    if (message.type === 'records') this.records.push(...message.records);
    if ('partitions' in message) {
      const { type: kind, partitions } = message;
      const isNamed = (record: ReadRecord) =>
        partitions.some(({ topic, partition }) => topic === record.topic && partition === record.partition);
      if (kind === 'lost') this.records = this.records.filter((record) => !isNamed(record));
      this.#onRebalance({ kind, partitions });
    }
    this.#wake();
  }

  #expectWithin(ms: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#finish(new FlotillaError('REQUEST_TIMED_OUT', `The broker said nothing for ${ms} ms.`)), ms);
  }

  /** Records that were not handed out are dropped, since they come again. */
  #finish(end: FlotillaError | null): void {
    if (this.end !== undefined) return;
    this.end = end;
    this.records = [];
    clearTimeout(this.#timer);
    this.#socket.close();
    this.#wake();
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}
