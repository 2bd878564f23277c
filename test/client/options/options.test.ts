/** Tests valid options, their defaults, and the errors for invalid ones. */
import { describe, expect, it } from 'vitest';
import type { FlotillaError } from '../../../src/base/errors.ts';
import { checkSubscribe, type SubscribeOptions } from '../../../src/client/group/subscribe-options.ts';
import { deadLetter, type FailedRecord } from '../../../src/client/processing/dead-letter.ts';
import { RecordFailedError, type RunOptions, readRunPolicy } from '../../../src/client/processing/options.ts';
import { checkOptions, type ProducerOptions } from '../../../src/client/producer/options.ts';
import { defineTopic } from '../../../src/client/topics/topic.ts';
import { Acks } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { CompressionTable } from '../../../src/record/compression.ts';
import type { Compression } from '../../../src/record/types.ts';
import { refusalOf } from '../../refusal.ts';
import { logLine } from '../log-line.ts';

const thrown = (make: () => unknown): FlotillaError => {
  try {
    make();
  } catch (error) {
    return error as FlotillaError;
  }
  throw new Error('it was taken');
};

describe('a producer', () => {
  const gzip: Compression = { name: 'gzip', compress: (bytes) => bytes, decompress: (bytes) => bytes };
  const warnings: string[] = [];
  const check = (options: ProducerOptions) =>
    checkOptions({ warnOnce: (event, fields) => void warnings.push(logLine(event, fields)) }, options, {
      compression: new CompressionTable([gzip]),
      crc32c,
    });

  it('is idempotent by default, with five batches in flight, and waits for the quorum', () => {
    const { queues, streams, maxBufferedBytes } = check({});
    expect(queues).toMatchObject({
      idempotent: true,
      maxInFlight: 5,
      maxBatchBytes: 512 * 1024,
      deliveryTimeoutMs: 120_000,
      compression: undefined,
    });
    expect(streams).toEqual({ acks: Acks.QUORUM, requestTimeoutMs: 30_000 });
    expect(maxBufferedBytes).toBe(64 * 1024 * 1024);
  });

  it.each([
    ['quorum', Acks.QUORUM, true],
    ['leader', Acks.LEADER, false],
    ['none', Acks.NONE, false],
  ] as const)('maps acks: %s to its wire value and default idempotence', (acks, onWire, idempotent) => {
    expect(check({ acks })).toMatchObject({ streams: { acks: onWire }, queues: { idempotent } });
    expect(check({ acks, idempotent: false }).queues.idempotent).toBe(false);
  });

  it('accepts values within the limits, and caps the batch size and the request timeout', () => {
    const least = check({
      maxInFlight: 1,
      maxBatchBytes: 1,
      deliveryTimeoutMs: 0.5,
      requestTimeoutMs: 0.5,
      maxBufferedBytes: 1,
      compression: 'gzip',
    });
    expect(least).toMatchObject({
      queues: { maxInFlight: 1, maxBatchBytes: 1, deliveryTimeoutMs: 0.5, compression: gzip },
      streams: { requestTimeoutMs: 1 },
      maxBufferedBytes: 1,
    });
    const most = check({ maxInFlight: 5, maxBatchBytes: 1e12, requestTimeoutMs: Number.POSITIVE_INFINITY });
    expect(most).toMatchObject({ queues: { maxBatchBytes: 32 * 1024 * 1024 }, streams: { requestTimeoutMs: 2 ** 31 - 1 } });
  });

  it("accepts Kafka's values for acks, in any letter case", () => {
    const idempotent = (acks: unknown) => check({ acks } as ProducerOptions).queues.idempotent;
    expect(['all', 'ALL', -1, '-1', 'Quorum'].map(idempotent)).toEqual(Array(5).fill(true));
    expect([1, 'Leader', 0].map(idempotent)).toEqual([false, false, false]);
    expect([1, 0].map((acks) => check({ acks } as ProducerOptions).streams.acks)).toEqual([Acks.LEADER, Acks.NONE]);
    expect(check({ compression: 'GZIP' as never }).queues.compression).toBe(gzip);
  });

  it('warns about unknown options, and about durations that are probably in seconds', () => {
    warnings.length = 0;
    check({ 'enable.idempotence': true, linger: 5, deliveryTimeoutMs: 120 } as ProducerOptions);
    expect(warnings).toEqual([
      "option.ignored: producer has no option 'enable.idempotence' (did you mean idempotent?), 'linger'. It has no effect.",
      'duration.questioned: deliveryTimeoutMs is 120 milliseconds. If you meant seconds, use 120000.',
    ]);
  });

  const acks = "INVALID_REQUIRED_ACKS: acks must be 'quorum' (or 'all', -1), 'leader' (or 1) or 'none' (or 0), not";
  it.each<[unknown, string]>([
    [
      { acks: 'leader', idempotent: true },
      "INVALID_REQUIRED_ACKS: idempotent needs acks 'quorum', not 'leader'. Remove one of the two options",
    ],
    [{ acks: 'al' }, `${acks} 'al' (a string)`],
    [{ acks: '1' }, `${acks} '1' (a string)`],
    [{ acks: 2 }, `${acks} 2 (a number)`],
    [{ idempotent: 'false' }, "INVALID_REQUEST: idempotent must be true or false, not 'false' (a string)"],
    [
      { compression: 'brotli' },
      "UNSUPPORTED_COMPRESSION_TYPE: compression must be one of 'none', 'gzip', 'snappy', 'lz4', 'zstd', 'auto', not 'brotli' (a string)",
    ],
    [{ maxInFlight: 0 }, 'INVALID_REQUEST: maxInFlight must be a whole number (1 or more), not 0 (a number)'],
    [{ maxInFlight: 6 }, 'INVALID_REQUEST: maxInFlight must be a whole number from 1 to 5, not 6 (a number)'],
    [{ maxInFlight: '5' }, "INVALID_REQUEST: maxInFlight must be a whole number (1 or more), not '5' (a string)"],
    [{ maxBatchBytes: 0 }, 'INVALID_REQUEST: maxBatchBytes must be a number above 0, not 0 (a number)'],
    [{ requestTimeoutMs: -1 }, 'INVALID_REQUEST: requestTimeoutMs must be a number above 0, not -1 (a number)'],
    [{ deliveryTimeoutMs: Number.NaN }, 'INVALID_REQUEST: deliveryTimeoutMs must be a number above 0, not NaN (a number)'],
    [{ maxBufferedBytes: '64MB' }, "INVALID_REQUEST: maxBufferedBytes must be a number above 0, not '64MB' (a string)"],
    [{ partitioner: 'murmur2' }, "INVALID_REQUEST: partitioner must be a function, not 'murmur2' (a string)"],
    [{ interceptors: () => {} }, 'INVALID_REQUEST: interceptors must be a list of functions, not a function'],
  ])('refuses %j', (options, refusal) => {
    expect(refusalOf(() => check(options as ProducerOptions))).toBe(`${refusal}.`);
  });

  it('refuses a codec that is not available', () => {
    expect(thrown(() => check({ compression: 'lz4' }))).toMatchObject({ code: 'UNSUPPORTED_COMPRESSION_TYPE' });
  });
});

describe('a subscription', () => {
  const warnings: string[] = [];
  const check = (options: Partial<SubscribeOptions>, topics: unknown = ['t']) =>
    checkSubscribe({ warnOnce: (event, fields) => void warnings.push(logLine(event, fields)) }, topics, { group: 'g', ...options });

  it('defaults to the beginning, automatic acks, a commit every second and 30 s of grace', () => {
    expect(check({}, ['t', 'u', 't'])).toMatchObject({
      group: 'g',
      from: 'beginning',
      ack: 'auto',
      commitIntervalMs: 1_000,
      graceMs: 30_000,
      fetch: { onOutOfRange: 'beginning', awaitTopics: true, rack: undefined },
      member: {
        topics: ['t', 'u'],
        pattern: '',
        assignor: undefined,
        userData: new Uint8Array(),
        instanceId: '',
        clientId: '',
        rack: '',
        // The grace period plus the time for two commits.
        rebalanceTimeoutMs: 50_000,
        sessionTimeoutMs: 0,
      },
    });
    expect(check({}).onRebalance({ kind: 'assigned', partitions: [] })).toBeUndefined();
  });

  it('passes on the given options', () => {
    const userData = Uint8Array.of(1);
    const member = { instanceId: 'i', clientId: 'c', rack: 'r', assignor: 'range', userData, pattern: 't.*' } as const;
    const fetch = { creditBytes: 5, checkCrcs: false, isolation: 'read_committed', rack: 'r' } as const;
    const told = check({ ...member, ...fetch, from: 'end', ack: 'manual', graceMs: 1, commitIntervalMs: 2, sessionTimeoutMs: 2 ** 30 }, []);
    expect(told).toMatchObject({
      from: 'end',
      ack: 'manual',
      graceMs: 1,
      commitIntervalMs: 2,
      fetch: { ...fetch, onOutOfRange: 'beginning' },
      member: { ...member, topics: [], rebalanceTimeoutMs: 20_001, sessionTimeoutMs: 2 ** 30 },
    });
    expect(check({ from: { time: 5 } }).fetch.onOutOfRange).toBe('beginning');
  });

  it('accepts a single topic instead of a list, and a RegExp that matches anywhere in a name', () => {
    const orders = defineTopic('orders');
    expect(check({}, 't').member).toMatchObject({ topics: ['t'], pattern: '' });
    expect(check({}, orders)).toMatchObject({ topics: [orders], member: { topics: ['orders'] } });
    expect(check({}, /^orders-/).member).toMatchObject({ topics: [], pattern: '(?:.*(?:^orders-).*)' });
    expect(check({ pattern: 'a|b' }, ['t', /x/i]).member).toMatchObject({ topics: ['t'], pattern: '(?i:.*(?:x).*)|a|b' });
    expect(check({ pattern: /x$/ }, []).member.pattern).toBe('(?:.*(?:x$).*)');
  });

  it("accepts the same start positions as a consumer, including Kafka's names", () => {
    const begun = (from: unknown) => check({ from } as object);
    expect(begun('EARLIEST')).toMatchObject({ from: 'beginning', fetch: { onOutOfRange: 'beginning' } });
    expect(begun('latest')).toMatchObject({ from: 'end', fetch: { onOutOfRange: 'beginning' } });
    expect(begun(new Date(5)).from).toEqual({ time: 5 });
  });

  it('warns about durations that are probably in seconds', () => {
    warnings.length = 0;
    check({ graceMs: 30, commitIntervalMs: 100, sessionTimeoutMs: 45 });
    expect(warnings).toEqual(['duration.questioned: graceMs is 30 milliseconds. If you meant seconds, use 30000.']);
  });

  const group = 'INVALID_GROUP_ID: group must be the name of a consumer group, not';
  const milliseconds = 'a whole number of milliseconds';
  const topic = "a topic's name (letters, digits, '.', '_' and '-'), a RegExp that matches several, or a topic from defineTopic";
  it.each<[object, string]>([
    [{ group: '' }, `${group} '' (a string)`],
    [{ group: 7 }, `${group} 7 (a number)`],
    [{ group: undefined, groupId: 'g' }, `${group} undefined. 'groupId' is called group here`],
    [{ from: { time: 0.5 } }, 'INVALID_REQUEST: from.time must be a Date, or whole milliseconds since the epoch, not 0.5 (a number)'],
    [{ graceMs: 0 }, `INVALID_REQUEST: graceMs must be ${milliseconds} (1 or more), not 0 (a number)`],
    [{ commitIntervalMs: 0.5 }, `INVALID_REQUEST: commitIntervalMs must be ${milliseconds} (1 or more), not 0.5 (a number)`],
    [{ sessionTimeoutMs: '45000' }, `INVALID_REQUEST: sessionTimeoutMs must be ${milliseconds} (1 or more), not '45000' (a string)`],
    [
      { sessionTimeoutMs: 2 ** 30 + 1 },
      `INVALID_REQUEST: sessionTimeoutMs must be ${milliseconds} from 1 to 1073741824, not 1073741825 (a number)`,
    ],
    [{ ack: 'none' }, "INVALID_REQUEST: ack must be 'auto' or 'manual', not 'none' (a string)"],
    [{ assignor: 'sticky' }, "INVALID_REQUEST: assignor must be 'uniform' or 'range', not 'sticky' (a string)"],
    [{ isolation: 1 }, "INVALID_REQUEST: isolation must be 'read_uncommitted' or 'read_committed', not 1 (a number)"],
    [{ onRebalance: true }, 'INVALID_REQUEST: onRebalance must be a function, not true (a boolean)'],
    [{ userData: 'x' }, "INVALID_REQUEST: userData must be a Uint8Array, not 'x' (a string)"],
    [{ clientId: 5 }, 'INVALID_REQUEST: clientId must be text, not 5 (a number)'],
  ])('refuses %j', (options, refusal) => {
    expect(refusalOf(() => check(options))).toBe(`${refusal}.`);
  });

  it.each<[unknown, string]>([
    [[], 'A subscription needs a topic or a pattern'],
    [null, `topics must be ${topic}, not null`],
    ['orders,payments', `topics must be ${topic}, not 'orders,payments' (a string)`],
    [{ topic: 't' }, `topics must be ${topic}, not an object with topic`],
    [['t', 5], `topics[1] must be ${topic}, not 5 (a number)`],
  ])('refuses the topics %j', (topics, message) => {
    expect(refusalOf(() => check({}, topics))).toBe(`INVALID_REQUEST: ${message}.`);
  });
});

describe('a run', () => {
  const warnings: string[] = [];
  const policy = (options: unknown) => readRunPolicy({ warnOnce: (event, fields) => void warnings.push(logLine(event, fields)) }, options);

  it('defaults to 16 concurrent handlers, key order and stopping on failure', () => {
    expect(policy({})).toMatchObject({ concurrency: 16, order: 'key', deadLetter: undefined, onFailure: 'stop' });
    expect(policy({ order: 'none', onFailure: 'skip', concurrency: 1 })).toMatchObject({
      order: 'none',
      onFailure: 'skip',
      concurrency: 1,
    });
  });

  it('doubles the wait before each retry, up to a limit', () => {
    const waits = (retry: RunOptions['retry'], ...tried: number[]) => {
      const { again } = policy({ retry });
      return tried.map((attempts) => again(new Error('no'), attempts));
    };
    expect(waits({}, 1, 2, 3, 9, 10, 11)).toEqual([100, 200, 400, 25_600, 30_000, undefined]);
    expect(waits({ attempts: Number.POSITIVE_INFINITY }, 9, 10, 10_000)).toEqual([25_600, 30_000, 30_000]);
    expect(waits({ attempts: 3, backoffMs: 7, maxBackoffMs: 10 }, 1, 2, 3)).toEqual([7, 10, undefined]);
    expect(waits({ attempts: 1 }, 1)).toEqual([undefined]);
    expect(waits({ backoffMs: 0, maxBackoffMs: 0 }, 1)).toEqual([0]);
  });

  it('retries only the errors that retry.when accepts', () => {
    const { again } = policy({ retry: { when: (error: unknown) => error instanceof RangeError } });
    expect([again(new RangeError(), 1), again(new TypeError(), 1)]).toEqual([100, undefined]);
  });

  it.each<[unknown, string]>([
    [{ concurrency: 0 }, 'concurrency must be a whole number (1 or more), not 0 (a number)'],
    [{ concurrency: '8' }, "concurrency must be a whole number (1 or more), not '8' (a string)"],
    [{ order: 'topic' }, "order must be 'key' or 'partition' or 'none', not 'topic' (a string)"],
    [{ retry: false }, 'retry must be an object with attempts, backoffMs, maxBackoffMs, …, not false (a boolean)'],
    [{ retry: { attempts: 0 } }, 'retry.attempts must be a number of at least 1 (1 disables retries), not 0 (a number)'],
    [{ retry: { attempts: Number.NaN } }, 'retry.attempts must be a number of at least 1 (1 disables retries), not NaN (a number)'],
    [{ retry: { backoffMs: -1 } }, 'retry.backoffMs must be a number of milliseconds, not -1 (a number)'],
    [{ retry: { maxBackoffMs: '1' } }, "retry.maxBackoffMs must be a number of milliseconds, not '1' (a string)"],
    [{ deadLetter: true }, 'deadLetter must be text, not true (a boolean)'],
    [{ deadLetter: 'd', onFailure: 'stop' }, 'deadLetter and onFailure cannot be used together. Remove one of them'],
  ])('refuses %j', (options, message) => {
    expect(refusalOf(() => policy(options))).toBe(`INVALID_REQUEST: ${message}.`);
  });

  it('warns about unknown options', () => {
    policy({ partitionsConsumedConcurrently: 3, retry: { retries: 3 } });
    expect(warnings).toEqual([
      "option.ignored: retry has no option 'retries' (did you mean attempts?). It has no effect.",
      "option.ignored: run has no option 'partitionsConsumedConcurrently' (did you mean concurrency?). It has no effect.",
    ]);
  });

  it('reports which record failed, how often and why', () => {
    const record = { topic: 't', partition: 2, offset: 7 };
    const cause = new RangeError('seven');
    const error = new RecordFailedError(record, 1, cause);
    expect(error).toMatchObject({ ...record, attempts: 1, cause, message: 't-2 at offset 7 failed once: seven.' });
    expect(new RecordFailedError(record, 3, 'no').message).toBe('t-2 at offset 7 failed 3 times: no.');
  });
});

describe('a dead letter', () => {
  const bytes = new TextEncoder().encode('x');
  const failed: FailedRecord = { topic: 't', partition: 2, offset: 7, timestamp: 99, keyBytes: bytes, valueBytes: null, headers: [] };
  const headersOf = (record: FailedRecord, error: unknown) =>
    (deadLetter(record, 'g', 3, error).headers as readonly { key: string; value: unknown }[]).map(({ key, value }) => [key, value]);
  const place = [
    ['dead-letter.topic', 't'],
    ['dead-letter.partition', '2'],
    ['dead-letter.offset', '7'],
    ['dead-letter.timestamp', '99'],
    ['dead-letter.group', 'g'],
    ['dead-letter.attempts', '3'],
  ];

  it('is the original record with its origin and the reason, replacing earlier dead-letter headers', () => {
    const headers = [
      { key: 'own', value: bytes },
      { key: 'dead-letter.topic', value: bytes },
    ];
    expect(deadLetter(failed, 'g', 3, '')).toMatchObject({ key: bytes, value: null });
    expect(headersOf({ ...failed, headers }, 'a text')).toEqual([['own', bytes], ...place, ['dead-letter.message', 'a text']]);
  });

  it('gives a reason for any thrown value', () => {
    const strange = Object.assign(new RangeError(), { message: { status: 500 }, stack: undefined });
    const why = (error: unknown) => headersOf(failed, error).slice(place.length);
    expect(why(strange)).toEqual([
      ['dead-letter.error', 'RangeError'],
      ['dead-letter.message', 'an object with status'],
    ]);
    expect(why({ status: 500 })).toEqual([['dead-letter.message', 'an object with status']]);
    expect(why(undefined)).toEqual([['dead-letter.message', 'undefined']]);
  });

  it('has the first error of an AggregateError as its cause', () => {
    const headers = new Map(headersOf(failed, new AggregateError([new Error('ECONNREFUSED')])));
    expect(headers.get('dead-letter.cause')).toBe('ECONNREFUSED');
    expect(headers.get('dead-letter.stack')).toContain('Caused by: Error: ECONNREFUSED');
  });

  it("truncates the error's message and stack to fit in headers", () => {
    const error = new RangeError('m'.repeat(5_000));
    error.stack = 's'.repeat(5_000);
    expect(headersOf(failed, error).slice(place.length)).toEqual([
      ['dead-letter.error', 'RangeError'],
      ['dead-letter.message', 'm'.repeat(4_000)],
      ['dead-letter.stack', 's'.repeat(4_000)],
    ]);
    error.stack = undefined as never;
    expect(headersOf(failed, error)).toHaveLength(place.length + 2);
  });
});
