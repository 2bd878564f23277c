/** Runs on the source cluster. Keeps encoded queue states that are too large for one answer, until their mirrors have fetched all parts. */
import type { Environment, Timer } from '../../../../base/environment.ts';
import { FlotillaError } from '../../../../base/errors.ts';
import { PART_BYTES } from './updates.ts';

/** A new transfer is refused while the open ones hold this many bytes. The link then asks again later. */
const MAX_BYTES = 128 << 20;
/** A large queue state that is being sent in parts is dropped if nobody asks for a part in this time. */
const IDLE_MS = 30_000;

/** One piece of an encoded queue state, with the id of the transfer under which the rest can be fetched. */
export interface QueueStatePart {
  readonly data: Uint8Array;
  readonly hasMore: boolean;
  readonly transfer: string;
}

/** A large encoded queue state that is being sent in parts, and the principal that may fetch them. */
interface Transfer {
  readonly state: Uint8Array;
  readonly principal: string;
  timer: Timer | undefined;
}

/**
 * Holds each large queue state under a transfer id, until its last part is fetched or it has been idle too long. Only the principal that
 * began a transfer can continue it.
 */
export class QueueStateTransfers {
  readonly #environment: Environment;
  readonly #open = new Map<string, Transfer>();
  #bytes = 0;
  #count = 0;
  #isClosed = false;

  constructor(environment: Environment) {
    this.#environment = environment;
  }

  /** Begins to send a state, and returns its first part. @throws THROTTLING_QUOTA_EXCEEDED, CLOSED. */
  begin(state: Uint8Array, principal: string): QueueStatePart {
    if (state.length <= PART_BYTES) return { data: state, hasMore: false, transfer: '' };
    if (this.#isClosed) throw new FlotillaError('CLOSED', 'The broker is stopping.');
    if (this.#bytes >= MAX_BYTES) throw new FlotillaError('THROTTLING_QUOTA_EXCEEDED', 'The broker is sending other large queues first.');
    // The id has a random part, so that an id from before a restart does not match the transfer of another state.
    const id = `${this.#environment.uint32()}-${++this.#count}`;
    this.#open.set(id, { state, principal, timer: undefined });
    this.#bytes += state.length;
    return this.partOf(id, 0, principal);
  }

  /** @throws RESOURCE_NOT_FOUND. */
  partOf(id: string, at: number, principal: string): QueueStatePart {
    const transfer = this.#open.get(id);
    if (transfer?.principal !== principal || !(Number.isInteger(at) && at >= 0 && at < transfer.state.length))
      throw new FlotillaError('RESOURCE_NOT_FOUND', 'The broker no longer has the rest of these queues. The link asks again.');
    const hasMore = at + PART_BYTES < transfer.state.length;
    transfer.timer?.cancel();
    if (hasMore) transfer.timer = this.#environment.after(IDLE_MS, () => this.#drop(id));
    else this.#drop(id);
    return { data: transfer.state.subarray(at, at + PART_BYTES), hasMore, transfer: id };
  }

  close(): void {
    this.#isClosed = true;
    for (const id of this.#open.keys()) this.#drop(id);
  }

  #drop(id: string): void {
    const transfer = this.#open.get(id);
    transfer?.timer?.cancel();
    this.#bytes -= transfer?.state.length ?? 0;
    this.#open.delete(id);
  }
}
