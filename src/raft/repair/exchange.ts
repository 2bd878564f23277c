/** Requests entries from other replicas to repair corruption, one request at a time, and answers their requests. */
import type { Environment, Logger } from '../../base/environment.ts';
import { messageOf } from '../../base/errors.ts';
import { type BrokerId, formatGroupKey, type GroupKey, type ReplicaId } from '../../base/ids.ts';
import type { Entry } from '../../entry/entry.ts';
import type { Member } from '../../entry/types.ts';
import type { RaftReplica } from '../replica/replica.ts';
import type { PeerTransport } from '../types.ts';
import { decodeRepairMessage, type EntriesRequest, type EntriesResponse, encodeRepairMessage, type RepairMessage } from './codec.ts';

/** The limit on entry bytes in one response. */
const MAX_RESPONSE_BYTES = 1 << 20;
/** How long to wait for a peer's response. */
const RESPONSE_TIMEOUT_MS = 3_000;

export interface RepairExchangeOptions {
  readonly environment: Pick<Environment, 'uint32' | 'after'>;
  readonly transport: Pick<PeerTransport, 'send'>;
  readonly log: Logger;
  readonly replica: (group: GroupKey) => RaftReplica | undefined;
}

/** The request for entries that waits for its response from the replica `from`. */
interface PendingRequest {
  readonly id: number;
  readonly from: ReplicaId;
  readonly resolve: (response: EntriesResponse | undefined) => void;
}

export class RepairExchange {
  readonly #options: RepairExchangeOptions;
  #pending: PendingRequest | undefined;
  #stopped = false;

  constructor(options: RepairExchangeOptions) {
    this.#options = options;
  }

  /** Handles a peer's repair request or response. @throws INVALID_REQUEST or CORRUPT_MESSAGE if the frame is malformed. */
  frame(from: BrokerId, frame: Uint8Array): void {
    const message = decodeRepairMessage(frame);
    const replica = this.#options.replica(message.group);
    if (replica === undefined || replica.replicaId !== message.to || replica.brokerOf(message.from) !== from) return;
    if (message.type === 'want') void this.#serve(replica, from, message);
    else if (this.#pending?.id === message.id && this.#pending.from === message.from) this.#pending.resolve(message);
  }

  /** Requests the entries from `first` to `last`. The peer may send only a prefix. Resolves with undefined if there is no response. */
  request(
    replica: RaftReplica,
    peer: Pick<Member, 'replicaId' | 'brokerId'>,
    first: number,
    last: number,
  ): Promise<EntriesResponse | undefined> {
    if (this.#stopped) return Promise.resolve(undefined);
    const { environment } = this.#options;
    const id = (environment.uint32() & 0xfffff) * 2 ** 32 + environment.uint32();
    const { group, replicaId: from } = replica;
    const { promise, resolve } = Promise.withResolvers<EntriesResponse | undefined>();
    const timer = environment.after(RESPONSE_TIMEOUT_MS, () => resolve(undefined));
    this.#pending = { id, from: peer.replicaId, resolve };
    if (!this.#send(peer.brokerId, { type: 'want', group, from, to: peer.replicaId, id, first, last })) resolve(undefined);
    return promise.finally(() => timer.cancel());
  }

  /** Stops sending requests and abandons the pending one. */
  stop(): void {
    this.#stopped = true;
    this.#pending?.resolve(undefined);
  }

  /** Answers a peer's request. It sends only entries that are committed and that read back intact (hazard B23). */
  async #serve(replica: RaftReplica, to: BrokerId, { group, from, id, first, last }: EntriesRequest): Promise<void> {
    let entries: readonly Entry[] = [];
    let without: EntriesResponse['without'];
    const { log } = replica;
    if (first < log.firstReplicableIndex) without = 'gone';
    else {
      try {
        entries = (await log.readEntries(first, MAX_RESPONSE_BYTES)).filter(({ index }) => index <= last);
      } catch (error) {
        this.#options.log.warn('repair.read-failed', { group: formatGroupKey(group), first, error: messageOf(error) });
      }
      if (entries[0]?.index !== first) {
        entries = [];
        without = first < log.firstReplicableIndex ? 'gone' : 'notNow';
      }
    }
    // Never answer 'gone' while this replica is on probation (it has lost its own log), because the asking replica may then discard its log
    // too. A metadata quorum of three could not continue with two voters on probation.
    if (without === 'gone' && replica.onProbation) without = 'notNow';
    if (!replica.closed) this.#send(to, { type: 'give', group, from: replica.replicaId, to: from, id, first, entries, without });
  }

  #send(to: BrokerId, message: RepairMessage): boolean {
    return this.#options.transport.send(to, 'bulk', encodeRepairMessage(message));
  }
}
