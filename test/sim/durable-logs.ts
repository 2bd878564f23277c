/**
 * Tracks what is durable on the simulated disks by decoding write-ahead log frames as they become durable. Brokers' claims are thus checked
 * against the disks themselves, not against the brokers' own state.
 */
import { crc32 } from 'node:zlib';
import { must } from '../../src/base/assert.ts';
import { formatGroupKey, type GroupKey, type ReplicaId } from '../../src/base/ids.ts';
import { decodeEntry, entrySize } from '../../src/entry/codec.ts';
import type { Entry } from '../../src/entry/entry.ts';
import type { Configuration, Member } from '../../src/entry/types.ts';
import { decodeFrame } from '../../src/raft/frames/codec.ts';
import { FRAME_HEADER_BYTES, type FrameRow, frameIntact, RowKind, readHeader, readRows } from '../../src/storage/wal/frame.ts';
import type { SimDisk } from '../../src/testing/world/disk.ts';
import type { Inode } from '../../src/testing/world/disk-inode.ts';

/** A group on one disk. */
interface DurableLog {
  /** The term of the entry at each index. */
  readonly terms: number[];
  /** Committed entries up to this index are in segments. */
  synced: number;
  hardState: { term: number; vote: number };
  /** The newest frame truncated entries up to this index. They were written in that frame or earlier. */
  cut: number;
  /** The replica that owns the log, known once it has sent a message. */
  replica: ReplicaId | undefined;
}

type Chain = Pick<Entry, 'term' | 'chainHigh' | 'chainLow'>;

interface Held {
  readonly broker: number;
  /** The generation of its newest write-ahead log files. */
  generation: number;
  readonly groups: Map<GroupKey, DurableLog>;
  /** Groups as they were when the broker gave them up, because the topic was deleted or the replica moved. */
  readonly givenUp: Map<GroupKey, DurableLog>;
}

export class DurableLogs {
  readonly #disks = new WeakMap<SimDisk, Held>();
  /** All disks that each broker has had. Entries that it acknowledged before losing a disk may still commit. */
  readonly #held = new Map<number, Held[]>();
  /** By group and index: the term and chain that all logs with that entry must agree on. */
  readonly #chains = new Map<GroupKey, (Chain | undefined)[]>();
  readonly #committed = new Map<GroupKey, { index: number; term: number }>();
  readonly #failed: (message: string) => void;

  constructor(failed: (message: string) => void) {
    this.#failed = failed;
  }

  /** Starts tracking a broker's disk, which is empty or about to become a copy of `original`. */
  follow(broker: number, disk: SimDisk, original?: SimDisk): void {
    const from = original && this.#disks.get(original);
    const groups = structuredClone(from?.groups ?? new Map());
    const held = { broker, generation: from?.generation ?? 0, groups, givenUp: new Map() };
    this.#disks.set(disk, held);
    this.#held.set(broker, [...(this.#held.get(broker) ?? []), held]);
    disk.onDurable = (path, inode, position, length) => this.#durable(held, path, inode, position, length);
  }

  /** Called when a range of a file becomes durable. A flush of the write-ahead log is one write, so it becomes durable as one range. */
  #durable(held: Held, path: string, inode: Inode, position: number, length: number): void {
    if (!path.endsWith('.wal')) return;
    const bytes = inode.readDurable(position, length);
    for (let at = 0; at < bytes.length;) {
      const header = readHeader(bytes, at, crc32);
      if (header === undefined || !frameIntact(bytes, at, header, crc32)) return;
      // Data that a killed process left in the page cache reaches the disk late or never. The restart has already rewritten it to its first
      // file.
      if (header.generation < held.generation) return;
      held.generation = header.generation;
      const rows = readRows(bytes, at + FRAME_HEADER_BYTES, header, crc32) ?? [];
      for (const { group } of rows) logOf(held, group).cut = 0;
      for (const [i, row] of rows.entries()) this.#apply(held, row, bytes, at, rows[i + 1]);
      at += header.length;
    }
  }

  /** Checks that a majority of each configuration in force holds the committed entry. */
  mustHold(group: GroupKey, index: number, term: number, { voters, outgoing }: Configuration, by: () => string): void {
    this.#committed.set(group, { index, term });
    for (const members of [voters, outgoing]) {
      const holders = members.filter(({ brokerId }) => this.#holds(brokerId, group, index, term));
      if (members.length === 0 || holders.length * 2 > members.length) continue;
      this.#failed(`${by()}: entry ${index} of term ${term} committed with durable copies on ${named(holders)} of ${named(members)}`);
    }
  }

  /**
   * What a message promises must be on the sender's disk when it is sent (hazards B01, B04), or have been there when the replica was given
   * up.
   */
  sent(disk: SimDisk, frame: Uint8Array): void {
    const held = must(this.#disks.get(disk), 'a disk that is followed');
    for (const { group, message } of decodeFrame(frame)) {
      const { hardState, terms, synced, cut } = logOfReplica(held, group, message.from);
      const where = () => `${formatGroupKey(group)} on broker ${held.broker}`;
      if ((message.type === 'vote' || (message.type === 'voteResponse' && message.granted)) && !message.pre) {
        const vote = message.type === 'vote' ? message.from : message.to;
        const kept = hardState.term > message.term || (hardState.term === message.term && hardState.vote === vote);
        if (!kept) this.#failed(`${where()}: sent a vote of term ${message.term} for ${vote}; durable is ${JSON.stringify(hardState)}`);
      } else if (message.type === 'appendResponse' && !message.rejected && message.matchIndex > 0) {
        // One frame may hold entries and their truncation. Their acknowledgement then goes to a leader of an earlier term, which a voter of
        // the new leader has already left.
        if (terms[message.matchIndex] === undefined && message.matchIndex > Math.max(synced, message.term < hardState.term ? cut : 0))
          this.#failed(`${where()}: acknowledged entry ${message.matchIndex}, which is not durable`);
      }
    }
  }

  #apply(held: Held, row: FrameRow, bytes: Uint8Array, frameAt: number, next: FrameRow | undefined): void {
    const log = logOf(held, row.group);
    // A snapshot was installed. Its contents are in segments, and the earlier entries are void.
    const installs = row.kind === RowKind.truncate && row.index === 0 && next?.kind === RowKind.synced && next.group === row.group;
    if (installs) log.terms.length = 0;
    else if (row.kind === RowKind.hardState) log.hardState = { term: row.term, vote: row.index };
    else if (row.kind === RowKind.truncate) this.#truncate(held, row, log);
    else if (row.kind === RowKind.synced) log.synced = Math.max(log.synced, row.index);
    else if (row.kind === RowKind.forget) giveUp(held, row.group);
    else if (row.kind === RowKind.entries || row.kind === RowKind.moved) {
      let at = frameAt + row.position;
      for (let left = row.extra; left > 0; left--) {
        const entry = decodeEntry(bytes, at);
        at += entrySize(entry);
        log.terms[entry.index] = entry.term;
        this.#match(row.group, entry);
      }
    }
  }

  /**
   * Whether a disk of the broker holds the entry, or held it before the disk was lost or the group given up. Earlier acknowledgements
   * count.
   */
  #holds(broker: number, group: GroupKey, index: number, term: number): boolean {
    const logs = (this.#held.get(broker) ?? []).flatMap(({ groups, givenUp }) => [groups.get(group), givenUp.get(group)]);
    return logs.some((log) => log?.terms[index] === term);
  }

  /** No log may truncate committed entries (hazard B06). */
  #truncate({ broker }: Held, { group, index, damaged }: FrameRow, log: DurableLog): void {
    const { terms } = log;
    const committed = this.#committed.get(group);
    // A starting broker that finds its log damaged marks it and records what is left. That replica does not participate.
    if (!damaged && committed !== undefined && index < committed.index && terms[committed.index] === committed.term) {
      this.#failed(
        `${formatGroupKey(group)} on broker ${broker}: cut off after entry ${index}, and entry ${committed.index} has committed`,
      );
    }
    log.cut = Math.max(log.cut, terms.length - 1);
    terms.length = Math.min(terms.length, index + 1);
  }

  /** Log matching: logs that share an index and term are identical up to that index. */
  #match(group: GroupKey, { index, term, chainHigh, chainLow }: Entry): void {
    let chains = this.#chains.get(group);
    if (chains === undefined) {
      chains = [];
      this.#chains.set(group, chains);
    }
    const known = chains[index];
    // If an index had several terms, remember the newest.
    if (known === undefined || known.term < term) chains[index] = { term, chainHigh, chainLow };
    else if (known.term === term && (known.chainHigh !== chainHigh || known.chainLow !== chainLow))
      this.#failed(`${formatGroupKey(group)}: two logs that end in entry ${index} of term ${term}`);
  }
}

function giveUp(held: Held, group: GroupKey): void {
  held.givenUp.set(group, logOf(held, group));
  held.groups.delete(group);
}

/** One frame may hold a replica's last entries and its removal. Their acknowledgement is sent after that frame. */
function logOfReplica(held: Held, group: GroupKey, replica: ReplicaId): DurableLog {
  const givenUp = held.givenUp.get(group);
  if (givenUp?.replica === replica) return givenUp;
  const log = logOf(held, group);
  log.replica = replica;
  return log;
}

function logOf({ groups, givenUp }: Held, group: GroupKey): DurableLog {
  let log = groups.get(group);
  if (log === undefined) {
    log = { terms: [], synced: 0, hardState: { term: 0, vote: 0 }, cut: 0, replica: undefined };
    // A recreated replica must hold what it acknowledges, even if it has the same id.
    const former = givenUp.get(group);
    if (former !== undefined) former.replica = undefined;
    groups.set(group, log);
  }
  return log;
}

function named(members: readonly Member[]): string {
  return `[${members.map(({ brokerId }) => brokerId).join(', ')}]`;
}
