import { describe, expect, test } from 'vitest';
import { FlotillaError } from '../../src/base/errors.ts';
import { type Entry, EntryKind } from '../../src/entry/entry.ts';
import type { Configuration } from '../../src/entry/types.ts';
import { encodeRecords, MalformedRecordError } from '../../src/rsm/codec.ts';
import { MAX_PENDING_OPERATIONS, OPERATION_DEADLINE_MS } from '../../src/rsm/pending.ts';
import { MAX_OPERATION_BYTES } from '../../src/rsm/runtime.ts';
import { FakeGroup, neverAborted, outcome, settled } from './fakes.ts';
import { leader, Node, saying, type Words, words } from './words.ts';

describe('operations', () => {
  test('answers once the records have committed, with their index', async () => {
    const node = await leader();
    node.group.autoCommit = false;
    const said = outcome(node.say('a'));
    await settled();
    expect(said).toEqual({});
    node.group.commit();
    await settled();
    expect(said.value).toEqual({ response: 0, index: 2 });
    expect(node.runtime.state).toEqual({ index: 2, words: ['a'] });
  });

  test('an operation sees the records that are pending before it', async () => {
    const node = await leader();
    node.group.autoCommit = false;
    const first = outcome(node.say('a'));
    const second = outcome(node.say('b'));
    const read = outcome(node.runtime.run(({ words }) => ({ records: [], response: words.join() }), neverAborted));
    node.group.commit(2);
    await settled();
    expect([first.value, second.value, read.value]).toEqual([{ response: 0, index: 2 }, undefined, undefined]);
    node.group.commit();
    await settled();
    expect(second.value).toEqual({ response: 1, index: 3 });
    expect(read.value).toEqual({ response: 'a,b', index: 3 });
  });

  test('takes operations only as a leader whose no-op has committed', async () => {
    const node = await new Node().open();
    const early = outcome(node.say('early'));
    node.replica.lead(node.group.leadership('leader', false));
    const electing = outcome(node.say('electing'));
    await settled();
    expect([early.code, electing.code]).toEqual(['NOT_CONTROLLER', 'NOT_CONTROLLER']);
    expect(node.group.log.entries).toHaveLength(0);
  });

  test('stepping down drops the overlay and answers NOT_CONTROLLER, retriable', async () => {
    const group = new FakeGroup();
    const one = await new Node(group, 1).open();
    const two = await new Node(group, 2).open();
    group.elect(one.replica);
    group.autoCommit = false;
    const lost = outcome(one.say('lost'));
    group.elect(two.replica);
    await settled();
    expect(lost.code).toBe('NOT_CONTROLLER');
    expect(lost.error).toMatchObject({ retriable: true });
    group.elect(one.replica);
    const again = outcome(one.say('again'));
    group.commit();
    await settled();
    expect(again.value).toMatchObject({ response: 0 });
    expect(one.runtime.state.words).toEqual(['again']);
    expect(two.runtime.state.words).toEqual(['again']);
    expect(one.active).toEqual([true, false, true]);
  });

  test('a leader that lost its majority steps down within its term, and drops the overlay too', async () => {
    const node = await leader();
    node.group.autoCommit = false;
    const lost = outcome(node.say('lost'));
    node.replica.lead({ ...node.replica.leadership, role: 'follower', ready: false, leader: undefined });
    await settled();
    expect(lost.code).toBe('NOT_CONTROLLER');
    expect(node.runtime.active).toBe(false);
    node.group.elect(node.replica);
    await expect(node.runtime.run(({ words }) => ({ records: [], response: words }), neverAborted)).resolves.toMatchObject({
      response: [],
    });
  });

  test('a record that the new leader commits is applied once, though its response was dropped', async () => {
    const group = new FakeGroup();
    const one = await new Node(group, 1).open();
    const two = await new Node(group, 2).open();
    group.elect(one.replica);
    group.autoCommit = false;
    const kept = outcome(one.say('kept'));
    group.elect(two.replica, true);
    await settled();
    expect(kept.code).toBe('NOT_CONTROLLER');
    expect(one.runtime.state.words).toEqual(['kept']);
    expect(two.runtime.state.words).toEqual(['kept']);
  });

  test('an operation that throws leaves nothing behind', async () => {
    const node = await leader();
    // This error is not a response for the client, so it needs no confirmation of leadership.
    node.group.confirmation = new Promise(() => {});
    const refused = node.runtime.run(() => {
      throw new Error('refused');
    }, neverAborted);
    await expect(refused).rejects.toThrow('refused');
    expect(node.group.log.entries).toHaveLength(1);
    await expect(node.say('x'.repeat(MAX_OPERATION_BYTES))).rejects.toMatchObject({ code: 'INVALID_REQUEST' });
    expect(node.group.log.entries).toHaveLength(1);
  });

  test('a deposed leader returns neither a refusal nor a response for an operation without records (B19)', async () => {
    const group = new FakeGroup();
    const old = await new Node(group, 1).open();
    const next = await new Node(group, 2).open();
    group.elect(old.replica);
    await settled();
    let confirm = () => {};
    group.confirmation = new Promise((resolve) => {
      confirm = resolve;
    });
    const refuse = () => {
      throw new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', 'never heard of it');
    };
    const refused = outcome(old.runtime.run(refuse, neverAborted));
    const answered = outcome(old.runtime.run(({ words }) => ({ records: [], response: words.length }), neverAborted));
    await settled();
    expect([refused, answered]).toEqual([{}, {}]);
    group.leader = next.replica;
    confirm();
    await settled();
    expect([refused.code, answered.code]).toEqual(['NOT_CONTROLLER', 'NOT_CONTROLLER']);
    group.leader = old.replica;
    expect(outcome(old.runtime.run(refuse, neverAborted))).toEqual({});
    await expect(old.runtime.run(refuse, neverAborted)).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC_OR_PARTITION' });
  });

  test('a commit does not confirm leadership, because its acknowledgements may predate the call and a new leader (B19)', async () => {
    const node = await leader();
    const { group } = node;
    group.autoCommit = false;
    const written = outcome(node.say('a'));
    group.confirmation = new Promise(() => {});
    const read = outcome(node.runtime.run(({ words }) => ({ records: [], response: words.length }), neverAborted));
    group.commit();
    await settled();
    expect(written.value).toEqual({ response: 0, index: 2 });
    expect(read).toEqual({});
  });

  test('a refusal based on pending records waits until they have committed', async () => {
    const node = await leader();
    node.group.autoCommit = false;
    const first = outcome(node.say('a'));
    const refuse = ({ words }: Words) => {
      if (words.includes('a')) throw new FlotillaError('TOPIC_ALREADY_EXISTS', 'said before');
      return { records: ['a'], response: 0 };
    };
    const refused = outcome(node.runtime.run(refuse, neverAborted));
    await settled();
    expect([first, refused]).toEqual([{}, {}]);
    node.group.commit();
    await settled();
    expect(refused.code).toBe('TOPIC_ALREADY_EXISTS');
  });

  test('a waiting caller gives up on abort or at the deadline, and the records stay pending', async () => {
    const node = await leader();
    node.group.autoCommit = false;
    const abort = new AbortController();
    const aborted = outcome(node.say('a', abort.signal));
    const late = outcome(node.say('b'));
    abort.abort();
    await node.environment.advance(OPERATION_DEADLINE_MS);
    expect([aborted.code, late.code]).toEqual(['ABORTED', 'REQUEST_TIMED_OUT']);
    node.group.commit();
    expect(node.runtime.state.words).toEqual(['a', 'b']);
    node.group.autoCommit = true;
    await expect(node.say('c')).resolves.toEqual({ response: 2, index: 4 });
  });

  test('the number of parked responses is limited', async () => {
    const forgetful = { ...words, apply: (_state: Words, index: number) => ({ state: { index, words: [] }, delta: [] }) };
    const node = await leader(undefined, 1, undefined, { machine: forgetful });
    node.group.autoCommit = false;
    const all = Array.from({ length: MAX_PENDING_OPERATIONS }, () => node.say('a', new AbortController().signal));
    await expect(node.say('one more')).rejects.toMatchObject({ code: 'THROTTLING_QUOTA_EXCEEDED' });
    node.group.commit();
    await expect(Promise.all(all)).resolves.toHaveLength(MAX_PENDING_OPERATIONS);
    expect(node.environment.timers).toBe(0);
  });

  test('an unknown record stops the replica and is never skipped', async () => {
    const node = await leader();
    await node.say('a');
    const payload = encodeRecords({ encode: () => ({ type: 9, version: 3, body: new Uint8Array(2) }), decode: () => '' }, ['']);
    node.group.append({ kind: EntryKind.batch, payload, recordCount: 0, payloadChecksum: 0 });
    node.group.commit();
    expect(node.failure?.message).toMatch(/cannot apply entry 3: Unknown record type 9 version 3.*Upgrade/);
    expect(node.runtime.appliedIndex).toBe(2);
    node.group.append(saying('b'));
    node.group.commit();
    expect(node.runtime.state.words).toEqual(['a']);
    await expect(node.say('c')).rejects.toMatchObject({ code: 'NOT_CONTROLLER' });
  });

  test('a leader that is elected during replay waits until the replay ends', async () => {
    const node = await leader();
    await node.say('a');
    node.replica.owner = undefined;
    const { promise, resolve } = Promise.withResolvers<void>();
    node.group.log.gate = promise;
    const again = await new Node(node.group, 2).open();
    node.group.elect(again.replica);
    await expect(again.say('early')).rejects.toMatchObject({ code: 'NOT_CONTROLLER' });
    expect(again.active).toEqual([]);
    resolve();
    await again.environment.advance(10);
    expect(again.active).toEqual([true]);
    await expect(again.say('b')).resolves.toMatchObject({ response: 1 });
  });

  test('a ready leader accepts operations only once all earlier committed entries are applied', async () => {
    const node = await new Node().open();
    const { group, replica } = node;
    group.leader = replica;
    group.append(saying('before'));
    group.log.committed = 1;
    replica.lead(group.leadership('leader', true));
    await expect(node.say('early')).rejects.toMatchObject({ code: 'NOT_CONTROLLER' });
    node.runtime.apply(group.log.entries);
    await expect(node.say('after')).resolves.toMatchObject({ response: 1 });
  });

  test('entries that were committed before the process began are read from the log', async () => {
    const node = await new Node().open();
    const { log } = node.group;
    for (const word of ['a', 'b', 'c']) {
      node.group.append(saying(word));
    }
    log.committed = 3;
    node.runtime.apply(log.entries.slice(2));
    await settled();
    expect(node.runtime.state).toEqual({ index: 3, words: ['a', 'b', 'c'] });
  });

  test('an operation does not run if it is already aborted or the replica is not the leader', async () => {
    const node = await leader();
    let runs = 0;
    const operation = () => ({ records: ['a'], response: ++runs });
    await expect(node.runtime.run(operation, AbortSignal.abort())).rejects.toMatchObject({
      code: 'ABORTED',
      message: expect.stringMatching(/before it began/),
    });
    await node.group.elect(await new Node(node.group, 2).open().then(({ replica }) => replica));
    await expect(node.runtime.run(operation, neverAborted)).rejects.toMatchObject({ code: 'NOT_CONTROLLER' });
    expect([runs, node.group.log.entries.length]).toEqual([0, 2]);
  });

  test('a replica that refuses an operation says why, and names the leader if it knows it', async () => {
    const group = new FakeGroup();
    const one = await new Node(group, 1).open();
    const two = await new Node(group, 2).open();
    expect(one.runtime.leadership).toEqual({ role: 'follower', term: 0, leader: undefined, ready: false });
    await expect(one.say('a')).rejects.toThrow('words: no leader is known');
    group.leader = two.replica;
    one.replica.lead(group.leadership('follower', false));
    expect(one.runtime.leadership).toBe(one.replica.leadership);
    await expect(one.say('a')).rejects.toThrow('words: broker 2 is the leader');
    two.replica.lead(group.leadership('leader', false));
    await expect(two.say('a')).rejects.toThrow('words: this broker was just elected and is not ready yet');
  });

  test('an entry may reach the size limit, but not exceed it', async () => {
    const node = await leader();
    const overhead = saying('x'.repeat(MAX_OPERATION_BYTES / 2)).payload.length - MAX_OPERATION_BYTES / 2;
    await expect(node.say('x'.repeat(MAX_OPERATION_BYTES - overhead))).resolves.toMatchObject({ response: 0 });
    await expect(node.say('x'.repeat(MAX_OPERATION_BYTES - overhead + 1))).rejects.toMatchObject({
      code: 'INVALID_REQUEST',
      message: expect.stringMatching(/1048577 bytes of words log, but at most 1048576 .*Split/),
    });
  });

  test('records that the machine refuses never reach the log, and later operations do not see them', async () => {
    const apply: typeof words.apply = (state, index, records) => {
      if (records.includes('bad')) throw new Error('no such word');
      return words.apply(state, index, records);
    };
    const node = await leader(undefined, 1, undefined, { machine: { ...words, apply } });
    await expect(node.say('bad')).rejects.toThrow('no such word');
    expect(node.group.log.entries).toHaveLength(1);
    await expect(node.say('good')).resolves.toEqual({ response: 0, index: 2 });
    expect(node.failure).toBeUndefined();
  });

  test('a proposal that the log refuses changes nothing, and can be retried', async () => {
    const node = await leader();
    for (const [code, told] of [
      ['THROTTLING_QUOTA_EXCEEDED', 'THROTTLING_QUOTA_EXCEEDED'],
      ['NOT_LEADER_OR_FOLLOWER', 'NOT_CONTROLLER'],
    ] as const) {
      node.group.refusal = new FlotillaError(code, 'not now');
      await expect(node.say('a')).rejects.toMatchObject({ code: told, message: expect.stringContaining('not now') });
      const read = node.runtime.run(({ words }) => ({ records: [], response: words }), neverAborted);
      await expect(read).rejects.toMatchObject({ code: told });
    }
    node.group.refusal = undefined;
    await expect(node.say('a')).resolves.toEqual({ response: 0, index: 2 });
    expect(node.runtime.state.words).toEqual(['a']);
  });

  test('an operation sees the index of its state, and a response without records returns that index', async () => {
    const node = await leader();
    const look = () => node.runtime.run(({ index }) => ({ records: [], response: index }), neverAborted);
    await expect(look()).resolves.toEqual({ response: 1, index: 1 });
    node.group.autoCommit = false;
    const said = [node.say('a'), node.say('b')];
    const looked = look();
    expect([node.runtime.newest, node.runtime.state]).toEqual([
      { index: 3, words: ['a', 'b'] },
      { index: 1, words: [] },
    ]);
    node.group.commit();
    await expect(looked).resolves.toEqual({ response: 3, index: 3 });
    await Promise.all(said);
    expect(node.runtime.newest).toBe(node.runtime.state);
  });

  test('the observer sees each entry once and in order, even if the host delivers it repeatedly', async () => {
    const node = await new Node().open();
    const { group, runtime, applied } = node;
    for (const word of ['a', 'b', 'c', 'd']) group.append(saying(word));
    const { entries } = group.log;
    runtime.apply([]);
    runtime.apply(entries.slice(0, 2));
    runtime.apply(entries.slice(0, 3));
    runtime.apply(entries.slice(1, 4));
    expect(applied).toEqual([['a'], ['b'], ['c'], ['d']]);
    expect(runtime.appliedIndex).toBe(4);
    expect(() => runtime.attach(node.replica)).toThrow(/one replica/);
  });

  test('a leader that learns directly that it leads a new term drops its pending operations', async () => {
    const node = await leader();
    node.group.autoCommit = false;
    const lost = outcome(node.say('lost'));
    node.group.log.entries.length = 1;
    node.group.term++;
    const before = node.leaderships;
    node.replica.lead(node.group.leadership('leader', true));
    await settled();
    expect(lost).toMatchObject({
      code: 'NOT_CONTROLLER',
      error: { message: expect.stringMatching(/stepped down.*may have been committed/) },
    });
    expect(node.active).toEqual([true, false, true]);
    expect(node.leaderships).toBe(before + 1);
    expect(node.runtime.newest.words).toEqual([]);
  });

  test('a leadership update in the same term does not affect pending operations', async () => {
    const node = await leader();
    node.group.autoCommit = false;
    const kept = outcome(node.say('kept'));
    node.replica.lead(node.group.leadership('leader', true));
    await settled();
    expect([kept, node.active]).toEqual([{}, [true]]);
    node.group.commit();
    await settled();
    expect(kept.value).toEqual({ response: 0, index: 2 });
  });

  test('a truncation drops pending operations only if it removes their entries', async () => {
    const node = await leader();
    node.group.autoCommit = false;
    const said = outcome(node.say('a'));
    node.runtime.truncated(2);
    await settled();
    expect(said).toEqual({});
    node.runtime.truncated(1);
    node.runtime.truncated(0);
    await settled();
    expect(said).toMatchObject({ code: 'NOT_CONTROLLER', error: { message: expect.stringContaining('stepped down while') } });
    expect(node.runtime.newest.words).toEqual([]);
  });

  test('a configuration that commits among pending operations is visible to later ones, and is not undone by them', async () => {
    const machine = { ...words, configured: ({ voters }: Configuration) => [`voters ${voters.length}`] };
    const node = await leader(undefined, 1, undefined, { machine });
    node.group.autoCommit = false;
    node.replica.changeMembers({ voters: node.replica.configuration.voters, learners: [] });
    const said = outcome(node.say('a'));
    node.group.commit(2);
    const seen = outcome(node.runtime.run(({ words }) => ({ records: [], response: [...words].sort() }), neverAborted));
    node.group.commit();
    await settled();
    expect(said.value).toEqual({ response: 0, index: 3 });
    expect(seen.value).toMatchObject({ response: ['a', 'voters 3'] });
    expect(node.runtime.state.words).toEqual(['voters 3', 'a']);
    // A machine that does not ask for configuration entries gets none. Other kinds of entries are never passed on.
    const deaf = await leader();
    deaf.group.autoCommit = false;
    deaf.replica.changeMembers({ voters: deaf.replica.configuration.voters, learners: [] });
    void deaf.say('a');
    const { newest } = deaf.runtime;
    deaf.group.commit(2);
    expect(deaf.runtime.newest).toBe(newest);
    deaf.group.commit();
    expect(deaf.runtime.state).toEqual({ index: 3, words: ['a'] });
  });

  test('a failed replica reports the failure once, and refuses all further work', async () => {
    const node = await leader();
    node.group.autoCommit = false;
    const waiting = outcome(node.say('a'));
    node.group.log.entries[1] = { ...(node.group.log.entries[1] as Entry), payload: new Uint8Array([1, 2, 3]) };
    node.group.commit();
    await settled();
    expect(waiting).toMatchObject({ code: 'NOT_CONTROLLER', error: { message: expect.stringContaining('stopped while') } });
    node.runtime.apply(node.group.log.entries);
    await expect(node.say('b')).rejects.toThrow(/stopped: words: cannot apply entry 2: 3 bytes are too few/);
    expect(node.failures).toEqual([expect.objectContaining({ cause: expect.any(MalformedRecordError) })]);
    expect(node.active).toEqual([true, false]);
    expect(node.environment.timers).toBe(0);
  });
});
