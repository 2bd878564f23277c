import { describe, expect, it } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import type { TopicId } from '../../../src/base/ids.ts';
import { partitionKey } from '../../../src/coordinator/group/state/partition-key.ts';
import {
  abortOngoing,
  addPartitions,
  completion,
  type Decision,
  type DecisionContext,
  endTransaction,
  initProducer,
  MAX_PARTITIONS,
} from '../../../src/coordinator/transaction/decisions.ts';
import { transactionsMachine } from '../../../src/coordinator/transaction/machine.ts';
import { isEnding, LAST_EPOCH, markerOf, type Transaction } from '../../../src/coordinator/transaction/transaction.ts';
import { hasEnded, type Marker, type ProducerIdentity, type TransactionOutcome } from '../../../src/record/marker.ts';
import { decodeRecords, encodeRecords } from '../../../src/rsm/codec.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { seeds, upTo } from '../../seeds.ts';

const transactionalId = 'pay';
const key = (partition: number) => partitionKey('ab'.repeat(16) as TopicId, partition);

/** One transactional id. Its records go through the codec, and its markers are written whenever a request needs them. */
class Id {
  image = transactionsMachine.empty;
  readonly markers: Marker[] = [];
  readonly ends: string[] = [];
  #producerIds = 6;
  #nowMs = 1_000;

  get known(): Transaction | undefined {
    return this.image.get(transactionalId);
  }

  init(current?: ProducerIdentity, timeoutMs = 100) {
    return this.#ask((at) => initProducer(this.known, { transactionalId, timeoutMs, current }, at));
  }

  add(producer: ProducerIdentity, partitions = [0], adds = true) {
    const request = { transactionalId, ...producer, partitions: partitions.map(key), adds, metadataIndex: this.#nowMs };
    return this.#ask((at) => addPartitions(this.known, request, at));
  }

  end(producer: ProducerIdentity, outcome: TransactionOutcome, raisesEpoch = true) {
    return this.#ask((at) => endTransaction(this.known, { transactionalId, ...producer, outcome, raisesEpoch }, at));
  }

  timeOut() {
    return this.#ask((at) => abortOngoing(this.known, 'timeout', at));
  }

  writeMarkers(): void {
    if (this.known === undefined || !isEnding(this.known)) return;
    this.markers.push(markerOf(this.known));
    this.image = this.image.applied([completion(this.known, this.#nowMs)]);
  }

  jumpTo(epoch: number): ProducerIdentity {
    const status = { ...(this.known as Transaction), epoch };
    this.image = this.image.applied([{ type: 'status', status }]);
    return { producerId: status.producerId, epoch };
  }

  /** Returns the response, or the error code. */
  #ask<Answer>(decide: (at: DecisionContext) => Decision<Answer>): Answer | string {
    const { codec } = transactionsMachine;
    let newProducerId: number | undefined;
    for (let tries = 0; tries < 4; tries++) {
      try {
        const decision = decide({ nowMs: this.#nowMs++, newProducerId });
        this.image = this.image.applied(decodeRecords(codec, encodeRecords(codec, decision.records)));
        if (decision.ends !== undefined) this.ends.push(decision.ends);
        if ('answer' in decision) return decision.answer;
        if (decision.needs === 'markers') this.writeMarkers();
        else newProducerId = ++this.#producerIds;
      } catch (error) {
        if (error instanceof FlotillaError) return error.code;
        throw error;
      }
    }
    throw new Error('the request is never answered');
  }
}

const at = (epoch: number, producerId = 7) => ({ producerId, epoch });

function begun(): Id {
  const id = new Id();
  expect(id.init()).toEqual(at(0));
  expect(id.add(at(0))).toBe(1);
  return id;
}

describe('a producer that gets a new epoch each time', () => {
  it('gets the same answer when it repeats its commit, before and after the markers', () => {
    const id = begun();
    expect([id.end(at(0), 'commit'), id.end(at(0), 'commit')]).toEqual([at(1), at(1)]);
    id.writeMarkers();
    expect([id.end(at(0), 'commit'), id.end(at(0), 'abort')]).toEqual([at(1), 'INVALID_TXN_STATE']);
    expect(id.markers).toEqual([{ ...at(1), serial: 1, outcome: 'commit' }]);
    expect(id.ends).toEqual(['commit']);
  });

  it("can't touch the next transaction with a late request (hazard B33)", () => {
    const id = begun();
    id.end(at(0), 'abort');
    expect(id.add(at(0), [1])).toBe('TRANSACTION_ABORTED');
    expect(id.add(at(1), [2])).toBe(2);
    expect([id.end(at(0), 'abort'), id.end(at(0), 'commit'), id.add(at(0), [1])]).toEqual(Array(3).fill('PRODUCER_FENCED'));
    expect(id.init(at(0))).toBe('PRODUCER_FENCED');
    expect([id.known?.state, ...(id.known?.partitions.keys() ?? [])]).toEqual(['ongoing', key(2)]);
  });

  it('is refused if its first write arrives after the abort', () => {
    const id = begun();
    id.end(at(0), 'commit');
    expect(id.end(at(1), 'abort')).toEqual(at(2));
    expect(id.add(at(1))).toBe('TRANSACTION_ABORTED');
    expect(id.markers.map(({ outcome }) => outcome)).toEqual(['commit']);
  });

  it('is not told that a transaction committed because the one before it did', () => {
    const id = begun();
    id.end(at(0), 'commit');
    expect(id.end(at(1), 'commit')).toBe('INVALID_TXN_STATE');
  });

  it('gets a new producer id when its epochs are used up, after the markers of the old one', () => {
    const id = begun();
    const last = id.jumpTo(LAST_EPOCH - 1);
    expect([id.end(last, 'commit'), id.end(last, 'commit')]).toEqual([at(0, 8), at(0, 8)]);
    expect(id.markers).toEqual([{ ...at(LAST_EPOCH), serial: 1, outcome: 'commit' }]);
    expect(id.add(at(0, 8))).toBe(2);
  });
});

describe('a producer that keeps its epoch', () => {
  it('can repeat its commit or abort, and gets a new serial for each transaction', () => {
    const id = begun();
    expect([id.end(at(0), 'commit', false), id.end(at(0), 'commit', false)]).toEqual([at(0), at(0)]);
    expect(id.end(at(0), 'abort', false)).toBe('INVALID_TXN_STATE');
    expect(id.add(at(0))).toBe(2);
    expect([id.end(at(0), 'abort', false), id.end(at(0), 'commit', false)]).toEqual([at(0), 'INVALID_TXN_STATE']);
  });

  it('may write only to partitions that it added, and only until the end is decided', () => {
    const id = begun();
    expect([id.add(at(0), [0], false), id.add(at(0), [1], false)]).toEqual([1, 'INVALID_TXN_STATE']);
    id.end(at(0), 'commit', false);
    expect(id.add(at(0), [0], false)).toBe('INVALID_TXN_STATE');
  });
});

describe('a transactional id', () => {
  it("aborts the former owner's transaction before it answers the new owner, and fences the former owner permanently", () => {
    const id = begun();
    expect(id.init(undefined, 500)).toEqual(at(2));
    expect(id.markers).toEqual([{ ...at(1), serial: 1, outcome: 'abort' }]);
    expect([id.add(at(0)), id.end(at(0), 'commit'), id.end(at(0), 'abort'), id.init(at(0))]).toEqual(Array(4).fill('PRODUCER_FENCED'));
    expect([id.known?.timeoutMs, ...id.ends]).toEqual([500, 'fenced']);
  });

  it('lets a decided commit finish when a new owner comes', () => {
    const id = begun();
    id.end(at(0), 'commit');
    id.init();
    expect(id.markers.map(({ outcome }) => outcome)).toEqual(['commit']);
  });

  it.each([
    ['an abort', (id: Id) => id.end(at(0), 'abort')],
    ['starting over', (id: Id) => id.init(at(0))],
  ])('lets its owner continue after a timeout, by %s', (_, recover) => {
    const id = begun();
    expect([id.timeOut(), id.timeOut()]).toEqual([true, false]);
    expect([id.end(at(0), 'commit'), id.add(at(0))]).toEqual(['TRANSACTION_ABORTED', 'TRANSACTION_ABORTED']);
    expect([recover(id), recover(id)]).toEqual([at(1), at(1)]);
    expect(id.add(at(1))).toBe(2);
  });

  it('that has expired is initialized again, even if the first response is lost', () => {
    const id = new Id();
    expect(id.add(at(4, 3))).toBe('INVALID_PRODUCER_ID_MAPPING');
    expect([id.init(at(4, 3)), id.init(at(4, 3))]).toEqual([at(0), at(0)]);
  });

  it('never hands out the last epoch', () => {
    const id = begun();
    id.jumpTo(LAST_EPOCH - 1);
    id.timeOut();
    expect(id.add(at(LAST_EPOCH))).toBe('PRODUCER_FENCED');
    expect(id.init()).toEqual(at(0, 8));
  });

  it('keeps the newest metadata index of its partitions, so that a new topic is not taken for a deleted one', () => {
    const added = (metadataIndex: number) => ({ type: 'added', transactionalId, metadataIndex, partitions: [key(metadataIndex)] }) as const;
    expect(
      begun()
        .image.applied([added(9_000), added(5_000)])
        .get(transactionalId)?.metadataIndex,
    ).toBe(9_000);
  });

  it('has a limit on the number of partitions', () => {
    expect(begun().add(at(0), [...upTo(MAX_PARTITIONS)])).toBe('INVALID_REQUEST');
  });
});

describe('with duplicate and late requests', () => {
  it.each(seeds(upTo(8), 4))('a marker ends only its own transaction, and checkpoints lose nothing (seed %i)', (seed) => {
    const random = new SeededRandom(seed);
    const id = new Id();
    const raisesEpoch = random.chance(0.5);
    const identities = [id.init() as ProducerIdentity];
    if (random.chance(0.5)) identities.push(id.jumpTo(LAST_EPOCH - 5));
    const admitted: (ProducerIdentity & { serial: number })[] = [];
    for (let step = 0; step < 150; step++) {
      const producer = random.chance(0.7) ? (identities.at(-1) as ProducerIdentity) : random.pick(identities);
      const add = () => id.add(producer, [random.below(3)], random.chance(0.8));
      const end = () => id.end(producer, random.pick(['commit', 'abort']), raisesEpoch);
      const answer = random.pick([add, add, add, end, end, () => id.init(producer), () => id.init(), () => id.timeOut()])();
      if (typeof answer === 'object') identities.push(answer);
      if (typeof answer === 'number') admitted.push({ ...producer, serial: answer });
      if (random.chance(0.3)) id.writeMarkers();
      if (step % 10 !== 0) continue;
      const bytes = transactionsMachine.encodeState(id.image);
      id.image = transactionsMachine.decodeState(bytes);
      expect(transactionsMachine.encodeState(id.image)).toEqual(bytes);
    }
    id.timeOut();
    id.writeMarkers();
    expect(id.markers.map(({ serial }) => serial)).toEqual(upTo(admitted.at(-1)?.serial ?? 0));
    expect(identities.every(({ epoch }) => epoch < LAST_EPOCH)).toBe(true);
    const wrong = admitted.flatMap((write) =>
      id.markers.filter((marker) => marker.producerId === write.producerId && hasEnded(write, marker) !== marker.serial >= write.serial),
    );
    expect(wrong).toEqual([]);
  });
});
