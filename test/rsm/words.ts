/** The smallest state machine that shows order and multiplicity, and a broker that runs it. */
import { silentLogger } from '../../src/base/environment.ts';
import { EntryKind } from '../../src/entry/entry.ts';
import type { Proposal } from '../../src/entry/types.ts';
import { ByteReader, ByteWriter, encodeRecords, UnknownRecordError } from '../../src/rsm/codec.ts';
import { StateMachineRuntime } from '../../src/rsm/runtime.ts';
import type { StateMachine } from '../../src/rsm/types.ts';
import { FakeGroup, type FakeReplica, ManualEnvironment, MemoryStateStore, neverAborted, settled } from './fakes.ts';

/** `index` is the index of the last applied entry. */
export type Words = { readonly index: number; readonly words: readonly string[] };

export const words: StateMachine<Words, string, readonly string[]> = {
  empty: { index: 0, words: [] },
  codec: {
    encode: (word) => ({ type: 1, version: 0, body: new ByteWriter().string(word).finish() }),
    decode: ({ type, version, body }) => {
      if (type !== 1 || version !== 0) throw new UnknownRecordError(type, version);
      return new ByteReader(body).string();
    },
  },
  apply: (state, index, records) => ({ state: { index, words: [...state.words, ...records] }, delta: records }),
  encodeState: ({ index, words }) => {
    const writer = new ByteWriter().varint(index).varint(words.length);
    for (const word of words) writer.string(word);
    return writer.finish();
  },
  decodeState: (bytes) => {
    const reader = new ByteReader(bytes);
    const index = reader.varint();
    return { index, words: Array.from({ length: reader.count(1) }, () => reader.string()) };
  },
};

/** Returns the entry for an operation that appends these words. */
export function saying(...said: readonly string[]): Proposal {
  return { kind: EntryKind.batch, payload: encodeRecords(words.codec, said), recordCount: 0, payloadChecksum: 0 };
}

export interface NodeOptions {
  readonly machine?: typeof words;
  /** Without a store, the only checkpoints are those kept with the log. */
  readonly stored?: boolean;
}

export class Node {
  readonly environment = new ManualEnvironment();
  readonly group: FakeGroup;
  readonly replica: FakeReplica;
  readonly store: MemoryStateStore;
  readonly #options: NodeOptions;
  /** The notifications that its observer received. */
  readonly active: boolean[] = [];
  readonly restored: Words[] = [];
  readonly applied: (readonly string[])[] = [];
  readonly failures: Error[] = [];
  leaderships = 0;
  runtime!: StateMachineRuntime<Words, string, readonly string[]>;

  constructor(group = new FakeGroup(), broker = 1, store = new MemoryStateStore(), options: NodeOptions = {}) {
    this.group = group;
    this.replica = group.member(broker);
    this.store = store;
    this.#options = options;
  }

  get failure(): Error | undefined {
    return this.failures[0];
  }

  async open(): Promise<this> {
    const { machine = words, stored = true } = this.#options;
    this.runtime = await StateMachineRuntime.load({
      name: 'words',
      machine,
      store: stored ? this.store : undefined,
      environment: this.environment,
      logger: silentLogger,
      checksum: (payload) => payload.reduce((sum, byte) => (sum * 31 + byte) >>> 0, 0),
      notLeader: 'NOT_CONTROLLER',
      observer: {
        applied: ({ delta }) => this.applied.push(delta),
        restored: (state) => this.restored.push(state),
        activeChanged: (active) => this.active.push(active),
        leadershipChanged: () => this.leaderships++,
        failed: (error) => this.failures.push(error),
      },
    });
    this.replica.owner = this.runtime.attach(this.replica);
    await settled();
    return this;
  }

  say(word: string, signal = neverAborted) {
    return this.runtime.run(({ words }) => ({ records: [word], response: words.length }), signal);
  }
}

export async function leader(...given: ConstructorParameters<typeof Node>): Promise<Node> {
  const node = await new Node(...given).open();
  node.group.elect(node.replica);
  return node;
}
