/** A single replica. The test acts as its peers and its disk, and sees all of its output. */
import type { ReplicaId } from '../../../src/base/ids.ts';
import { LOG_ORIGIN } from '../../../src/entry/chain.ts';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import type { Proposal } from '../../../src/entry/types.ts';
import { RaftCore } from '../../../src/raft/core/raft.ts';
import type { Message, PersistUnit, RaftOptions, Ready, SoftState } from '../../../src/raft/core/types.ts';
import { configurationOf } from '../../sim/core/simulated-replica.ts';
import { makeLog } from './script.ts';

type Of<T extends Message['type']> = Extract<Message, { readonly type: T }>;
type Heard = {
  [T in Message['type']]: { readonly type: T; readonly from: number } & Partial<Omit<Of<T>, 'type' | 'from' | 'to'>>;
}[Message['type']];

/** Default field values for each message type. */
const PLAIN = {
  append: { prevIndex: 0, prevTerm: 0, commit: 0, entries: [] },
  appendResponse: { rejected: false, matchIndex: 0, rejectedIndex: 0, hintIndex: 0, hintTerm: 0, probation: 0 },
  vote: { pre: false, lastIndex: 0, lastTerm: 0, transfer: false },
  voteResponse: { pre: false, granted: false, lastIndex: 0, lastTerm: 0 },
  pull: { prevIndex: 0, prevTerm: 0 },
  pullResponse: { prevIndex: 0, prevTerm: 0, entries: [], lastIndex: 0, lastTerm: 0 },
  heartbeat: { commit: 0, readContext: 0, quiesce: false, check: undefined, verdict: false, over: 0 },
  heartbeatResponse: { readContext: 0, awake: false, check: undefined },
  timeoutNow: {},
} satisfies { [T in Message['type']]: Omit<Of<T>, 'type' | 'from' | 'to' | 'term'> };

/** The combined output of several Readys. */
export interface ReadyOutput extends Pick<Ready, 'messages' | 'committed' | 'reads' | 'snapshots' | 'readStates'> {
  readonly units: readonly PersistUnit[];
  readonly told: readonly SoftState[];
}

export interface OneCoreOptions extends Partial<RaftOptions> {
  /** Default: 3. */
  readonly voters?: number;
  /** The term of each entry in the initial log. */
  readonly terms?: readonly number[];
}

export class OneCore {
  readonly core: RaftCore;

  constructor({ voters = 3, terms = [], ...options }: OneCoreOptions = {}) {
    const tail = makeLog(terms);
    this.core = new RaftCore({
      id: 1 as ReplicaId,
      hardState: { term: terms.at(-1) ?? 0, vote: 0, commit: 0 },
      configuration: configurationOf(voters),
      configurationIndex: 0,
      log: { base: LOG_ORIGIN, tail, terms: [], firstReplicableIndex: 1 },
      electionTicks: 10,
      heartbeatTicks: 2,
      uint32: () => 0,
      maxAppendBytes: 1000,
      maxInflightBytes: 4000,
      maxInflightMessages: 3,
      maxUncommittedBytes: 1000,
      ...options,
    });
  }

  /** The core's state as a plain value, so that a failing test prints it. */
  get state() {
    const { role, term, vote, leader, isReady, commitIndex, lastIndex, durableIndex, quiesced } = this.core;
    const { configuration, configurationIndex, probation, damage, divergedIndex } = this.core;
    const members = { configuration, configurationIndex };
    return {
      role,
      term,
      vote,
      leader,
      isReady,
      commitIndex,
      lastIndex,
      durableIndex,
      quiesced,
      ...members,
      probation,
      damage,
      divergedIndex,
    };
  }

  /** Returns the leader's progress record for a follower. */
  follower(id: number) {
    const found = this.core.progress().find(({ replicaId }) => replicaId === id);
    if (found === undefined) throw new Error(`${id} is no follower`);
    const { state, matchIndex, nextIndex, active, silent, damaged, probation, inflight } = found;
    return { state, matchIndex, nextIndex, active, silent, damaged, probation, inflight: { count: inflight.count, bytes: inflight.bytes } };
  }

  /** Delivers a message, by default in the current term, and returns the resulting output. */
  hear(heard: Heard): ReadyOutput {
    this.tell(heard);
    return this.settle();
  }

  /** Like `hear`, but leaves the output pending. */
  tell(heard: Heard): void {
    const { core } = this;
    core.step({ ...PLAIN[heard.type], to: core.id, term: core.term, ...heard } as unknown as Message);
  }

  tick(times = 1): ReadyOutput {
    for (let i = 0; i < times; i++) this.core.tick();
    return this.settle();
  }

  /** Handles all of the core's output, with a disk that completes writes at once. */
  settle(): ReadyOutput {
    const { core } = this;
    const all: Ready[] = [];
    while (core.hasReady()) {
      const ready = core.ready();
      all.push(ready);
      if (ready.persist !== undefined) core.persisted(ready.persist.token);
    }
    return {
      messages: all.flatMap(({ messages, afterPersist }) => [...messages, ...afterPersist]),
      committed: all.flatMap(({ committed }) => committed),
      reads: all.flatMap(({ reads }) => reads),
      snapshots: all.flatMap(({ snapshots }) => snapshots),
      readStates: all.flatMap(({ readStates }) => readStates),
      units: all.flatMap(({ persist }) => persist ?? []),
      told: all.flatMap(({ softState }) => softState ?? []),
    };
  }

  /** Wins an election with all votes. */
  lead(): ReadyOutput {
    const { core } = this;
    core.campaign();
    this.settle();
    const voters = core.configuration.voters.map(({ replicaId }) => replicaId).filter((id) => id !== core.id);
    for (const from of voters)
      if (core.role === 'preCandidate') this.hear({ type: 'voteResponse', from, term: core.term + 1, pre: true, granted: true });
    let asked = this.settle();
    for (const from of voters) if (core.role === 'candidate') asked = this.hear({ type: 'voteResponse', from, granted: true });
    return asked;
  }

  /** Acknowledges a follower's entries up to an index, by default the last. */
  acknowledge(from: number, matchIndex = this.core.lastIndex): ReadyOutput {
    return this.hear({ type: 'appendResponse', from, matchIndex });
  }
}

/** Returns the messages of one type, optionally only those to one replica. */
export function sent<T extends Message['type']>({ messages }: Pick<ReadyOutput, 'messages'>, type: T, to?: number): Of<T>[] {
  return messages.filter((message): message is Of<T> => message.type === type && (to === undefined || message.to === to));
}

/** The indexes of each append's entries. */
export const indexesOf = (entries: readonly Entry[]) => entries.map(({ index }) => index);

export function proposalOfBytes(bytes: number): Proposal {
  return { kind: EntryKind.batch, payload: new Uint8Array(bytes), recordCount: 1, payloadChecksum: bytes };
}
