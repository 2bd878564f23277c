/** Which protocol takes a connection, and what happens if none does. */

import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { type DetectionCallbacks, readFirstBytes } from '../../src/port/first-bytes.ts';
import type { Ports } from '../../src/port/port.ts';
import { beginsWith } from '../../src/port/protocol.ts';
import { kindOf, UnknownProtocolLog } from '../../src/port/unknown-protocols.ts';
import { Caller, Echo, portWith, Received } from './echo-protocol.ts';

describe('the first bytes of a connection', () => {
  let ports: Ports;
  let port: number;
  let log: Received;
  beforeEach(async () => {
    log = new Received();
    // Two of the prefixes begin with the same bytes.
    ({ ports, port } = await portWith({ protocols: () => [new Echo('two', 'PRI '), new Echo('one', 'GET ', 'PROPFIND ')], log }));
  });
  afterEach(() => ports.close(0));

  it.each([
    ['PRI * and more\nPRI', 'two:'],
    ['GET / and more\nGET', 'one:'],
    ['PROPFIND / and more', 'one:'],
  ])('%j select the protocol, which receives all bytes, whether they arrive in one piece or many', async (said, name) => {
    const whole = new Caller(port, said);
    await whole.hears(said);
    const split = new Caller(port);
    for (const letter of said) {
      split.socket.write(letter);
      await new Promise(setImmediate);
    }
    await split.hears(said);
    expect([whole.text, split.text]).toEqual([name + said, name + said]);
    for (const { socket } of [whole, split]) socket.destroy();
  });

  it.each([
    ['\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03', 'TLS', "'\\u{16}\\u{3}"],
    ['\x00\x00\x00\x1f\x00\x12\x00\x04\x00\x00\x00\x01', 'a Kafka client', "'\\u{0}"],
    ['get / HTTP/1.1\r\n\r\n', 'another protocol', "'get / HTTP/1.1\\r\\n\\r\\n'"],
    ['PRO TIP', 'another protocol', "'PRO TIP'"],
    ['\xa5'.repeat(10_000), 'another protocol', "'¥¥¥"],
  ])('close it with a log line if no protocol recognizes them: %j', async (said, seems, begins) => {
    const caller = new Caller(port, said);
    const { localPort } = await new Promise<Socket>((resolve) => caller.socket.once('connect', () => resolve(caller.socket)));
    const why = seems === 'TLS' ? { why: expect.stringContaining('This port has no TLS') } : {};
    expect(await caller.closed).toMatch(seems === 'TLS' ? /^HTTP\/1.1 400 .*has no TLS/s : /^$/);
    const told = log.lines.filter(([event]) => event === 'connection.refused');
    expect(told).toEqual([
      ['connection.refused', { listener: 'MIXED', from: `127.0.0.1:${localPort}`, seems, begins: expect.stringContaining(begins), ...why }],
    ]);
  });
});

describe('a connection that does not identify its protocol', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  const protocols = [new Echo('two', 'PRI ')];
  function reading(timeoutMs?: number) {
    const socket = new Duplex({ read() {}, write() {} });
    const outcomes: string[] = [];
    const greeted: DetectionCallbacks<Echo> = {
      detected: ({ name }) => void outcomes.push(name),
      unknown: () => void outcomes.push('foreign'),
      silent: () => void outcomes.push('silent'),
    };
    readFirstBytes(socket as Socket, protocols, greeted, timeoutMs);
    return { socket, outcomes };
  }

  it.each(['', 'P', 'PRI'])('times out after a few seconds, whatever arrives later: %j', async (half) => {
    const { socket, outcomes } = reading();
    if (half !== '') socket.push(half);
    await vi.advanceTimersByTimeAsync(3_900);
    expect(outcomes).toEqual([]);
    await vi.advanceTimersByTimeAsync(200);
    expect(outcomes).toEqual(['silent']);
    socket.push('PRI * HTTP/2.0');
    await vi.advanceTimersByTimeAsync(10_000);
    expect(outcomes).toEqual(['silent']);
  });

  it('has one deadline for the whole prefix, which is cancelled if the connection ends', async () => {
    const { socket, outcomes } = reading(600_000);
    for (const letter of 'PRI') {
      await vi.advanceTimersByTimeAsync(1_200);
      socket.push(letter);
    }
    await vi.advanceTimersByTimeAsync(1_700);
    expect(outcomes).toEqual(['silent']);
    const ended = reading();
    ended.socket.destroy();
    await vi.advanceTimersByTimeAsync(10_000);
    expect([ended.outcomes, vi.getTimerCount()]).toEqual([[], 0]);
  });

  it('does not time out if its bytes arrived while the process was busy', async () => {
    const { socket, outcomes } = reading();
    vi.advanceTimersByTime(4_000);
    socket.emit('data', Buffer.from('PRI '));
    await vi.advanceTimersByTimeAsync(10_000);
    expect(outcomes).toEqual(['two']);
  });
});

describe('logging of unknown protocols', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  it('writes one line per minute for each kind, with the number of suppressed lines', () => {
    const log = new Received();
    const unknownProtocols = new UnknownProtocolLog(log, 'MIXED');
    for (let at = 0; at < 1_000; at++) unknownProtocols.rejected(Buffer.from(`scan ${at}`), `10.0.0.1:${at}`);
    unknownProtocols.rejected(Buffer.of(0x16, 3, 1), '10.0.0.2:1');
    expect(log.lines.map(([, fields]) => [fields?.from, fields?.seems, fields?.suppressed])).toEqual([
      ['10.0.0.1:0', 'another protocol', undefined],
      ['10.0.0.2:1', 'TLS', undefined],
    ]);
    vi.advanceTimersByTime(60_000);
    unknownProtocols.rejected(Buffer.from('scan'), '10.0.0.3:1');
    expect(log.lines.at(-1)?.[1]).toMatchObject({ from: '10.0.0.3:1', suppressed: 999 });
  });

  it('guesses a kind for very short inputs too', () => {
    for (let length = 0; length < 8; length++) expect(kindOf(Buffer.alloc(length))).toMatch(/protocol|Kafka/);
  });
});

it('beginsWith distinguishes a match, a possible match and a mismatch', () => {
  const begins = (text: string) => beginsWith(Buffer.from(text), ['GET ', 'HEAD ']);
  expect(['', 'G', 'HEAD', 'GET ', 'GET /', 'HEAD /', 'GOT ', 'get ', ' GET'].map(begins)).toEqual([
    undefined,
    undefined,
    undefined,
    true,
    true,
    true,
    false,
    false,
    false,
  ]);
});
