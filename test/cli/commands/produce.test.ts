import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { flotilla } from '../command-line.ts';
import { FakeCluster, ordersWith } from '../fake.ts';

const text = (value: string) => Buffer.from(value);

describe('produce', () => {
  it('sends one record per line, including a last line without a newline', async () => {
    const cluster = ordersWith();
    const { code, err } = await flotilla(['produce', 'orders'], { cluster, stdin: 'one\n\nthree' });
    expect({ code, err }).toMatchObject({ code: 0, err: expect.stringContaining('3 records acknowledged') });
    expect(cluster.topic('orders').logs[0]!.map(({ key, value }) => [key, value?.toString()])).toEqual([
      [null, 'one'],
      [null, ''],
      [null, 'three'],
    ]);
  });

  it('passes on the key, headers, partition, acks and compression', async () => {
    const cluster = ordersWith();
    const argv = [
      'produce',
      'orders',
      '--key-separator',
      ':',
      '--header',
      'a=1',
      '--header',
      'a=2',
      '--partition',
      '2',
      '--acks',
      'leader',
    ];
    await flotilla([...argv, '--compression', 'zstd'], { cluster, stdin: 'k:v:w\n' });
    expect(cluster.producers).toEqual([{ acks: 'leader', compression: 'zstd' }]);
    expect(cluster.topic('orders').logs[2]).toMatchObject([
      {
        key: text('k'),
        value: text('v:w'),
        headers: [
          { key: 'a', value: text('1') },
          { key: 'a', value: text('2') },
        ],
      },
    ]);
  });

  it('fails at a line that has no key, and keeps the earlier records', async () => {
    const cluster = ordersWith();
    const { code, err } = await flotilla(['produce', 'orders', '--key-separator', ':'], { cluster, stdin: 'a:1\nb\nc:3\n' });
    expect(code).toBe(1);
    expect(err).toBe(
      "flotilla: Line 2: The line has no key, because it has no separator ':'. 1 record before it was acknowledged, and nothing after it was sent.\n",
    );
    expect(cluster.topic('orders').logs[0]).toHaveLength(1);
  });

  it('sends nothing after a record that the topic refuses', async () => {
    const cluster = new FakeCluster();
    Object.assign(cluster.add('orders'), { configs: { 'max.message.bytes': '1kB' } });
    cluster.failSend = (sent) => (sent === 700 ? new FlotillaError('MESSAGE_TOO_LARGE', 'It has 1,001 bytes.') : undefined);
    const stdin = `${'small\n'.repeat(700)}${'x'.repeat(1000)}\n${'small\n'.repeat(700)}`;
    const outcome = await flotilla(['produce', 'orders', '--json'], { cluster, stdin });
    expect([outcome.code, JSON.parse(outcome.err)]).toEqual([
      1,
      {
        error: {
          code: 'MESSAGE_TOO_LARGE',
          retriable: false,
          line: 701,
          acknowledged: 700,
          message: 'Line 701: It has 1,001 bytes. 700 records before it were acknowledged, and nothing after it was sent.',
        },
      },
    ]);
    expect(cluster.topic('orders').logs[0]).toHaveLength(700);
  });

  it('reports the records that were in flight after a failed record', async () => {
    const cluster = ordersWith();
    cluster.failSend = (sent) => (sent === 2 || sent === 4 ? new FlotillaError('REQUEST_TIMED_OUT', 'Not in time.') : undefined);
    const { err } = await flotilla(['produce', 'orders'], { cluster, stdin: 'a\nb\nc\nd\ne\nf\n' });
    expect(err).toContain(
      'Line 3: Not in time. 2 records before it were acknowledged, and 2 records already in flight after it were acknowledged.',
    );
  });

  it('reads lines that end with a carriage return', async () => {
    const cluster = ordersWith();
    await flotilla(['produce', 'orders', '--key-separator', ':'], { cluster, stdin: 'k1:a\rk1:b\r' });
    expect(cluster.topic('orders').logs[0]!.map(({ value }) => String(value))).toEqual(['a', 'b']);
  });

  it.each([
    ['is not UTF-8 text. Save the file as UTF-8.', [], Buffer.from('Grüße\n', 'latin1')],
    ['UTF-16 without a byte order mark', [], Buffer.from('a\nb\n', 'utf16le')],
    ["The input is a JSON array. Write one record per line, as `jq -c '.[]'` does.", ['--format=json'], '[\n  { "value": 1 }\n]\n'],
  ])('refuses a file, and says: %s', async (message, options, stdin) => {
    const cluster = ordersWith();
    const { code, err } = await flotilla(['produce', 'orders', ...options], { cluster, stdin });
    expect(err).toContain(message);
    expect(code).toBe(1);
    expect(cluster.topic('orders').logs.flat()).toEqual([]);
  });

  it('reads Windows text files', async () => {
    const cluster = ordersWith();
    const lines = '\ufeffk1:first\r\nk1:\r\n';
    await flotilla(['produce', 'orders', '--key-separator', ':'], { cluster, stdin: lines });
    await flotilla(['produce', 'orders', '--key-separator', ':'], { cluster, stdin: Buffer.from(lines, 'utf16le') });
    expect(cluster.topic('orders').logs[0]!.map(({ key, value }) => `${key}=${value}`)).toEqual(['k1=first', 'k1=', 'k1=first', 'k1=']);
  });

  it('copies a topic with the example from --help', async () => {
    const cluster = new FakeCluster();
    cluster.add('a', 2);
    cluster.append('a', 0, { key: text('ada'), value: null, headers: [{ key: 'h', value: null }], timestamp: 1_790_000_000_000 });
    cluster.append('a', 1, { key: null, value: Buffer.from([0xff, 10, 13]) });
    cluster.add('b', 2);
    const { out } = await flotilla(['consume', 'a', '--until-end', '--format', 'json'], { cluster });
    expect(await flotilla(['produce', 'b', '--format', 'json', '--keep-partitions'], { cluster, stdin: out })).toMatchObject({ code: 0 });
    const plain = (name: string) => cluster.topic(name).logs.map((log) => log.map(({ topic, ...record }) => record));
    expect(plain('b')).toEqual(plain('a'));
  });

  it('explains on a terminal that it is waiting for input', async () => {
    const stdin = Object.assign(Readable.from([text('a\n')]), { isTTY: true });
    expect((await flotilla(['produce', 'orders'], { cluster: ordersWith(), stdin })).err).toContain(
      'Each line that you type is sent as a record',
    );
  });

  it('applies --header and --partition to JSON lines', async () => {
    const cluster = ordersWith();
    const argv = ['produce', 'orders', '--format', 'JSON', '--header', 'b=2', '--partition', '1'];
    await flotilla(argv, { cluster, stdin: '\n{"value":"v","headers":{"a":"1"},"partition":2}\n' });
    const headers = [
      { key: 'a', value: text('1') },
      { key: 'b', value: text('2') },
    ];
    expect(cluster.topic('orders').logs[1]).toMatchObject([{ value: text('v'), headers }]);
  });

  it.each([
    [
      '{"topic":"a","partition":0,"offset":0,"timestamp":1,"key":null,"value":"v","headers":{}}\n',
      'Use `produce --format json` to send the record',
    ],
    [
      'a\n\ufeffb\n\ufeffc\n',
      'Line 2 begins with a byte order mark, perhaps because files were concatenated. The mark is sent as part of the record.',
    ],
  ])('warns once about input that is probably a mistake: %s', async (stdin, said) => {
    const { code, err } = await flotilla(['produce', 'orders'], { cluster: ordersWith(), stdin });
    expect([code, err.match(/^Line/gm), err]).toEqual([0, ['Line'], expect.stringContaining(said)]);
  });

  it.each([
    [['--format', 'json', '--key-separator', ':'], '--key-separator requires --format key-value'],
    [['--format', 'json', '--null-marker', '-'], '--null-marker cannot be used with --format json'],
    [['--keep-partitions'], 'requires --format json'],
    [['--format', 'json', '--keep-partitions', '--partition', '1'], '--partition or --keep-partitions, not both'],
  ])('refuses the options %j', async (options, message) => {
    expect(await flotilla(['produce', 'orders', ...options])).toMatchObject({ code: 2, err: expect.stringContaining(message) });
  });

  it('fails when one record is not acknowledged', async () => {
    const cluster = ordersWith();
    cluster.failSend = (sent) => (sent === 2 ? new FlotillaError('REQUEST_TIMED_OUT', 'Not in time.') : undefined);
    const { code, err, out } = await flotilla(['produce', 'orders'], { cluster, stdin: 'a\nb\nc\nd\n' });
    expect({ code, out }).toEqual({ code: 1, out: '' });
    expect(err).toContain('Not in time.');
  });

  it('refuses an unknown topic before it reads anything', async () => {
    const stdin = new Readable({
      read() {
        throw new Error('read');
      },
    });
    expect(await flotilla(['produce', 'none'], { stdin })).toMatchObject({ code: 1 });
  });

  it('stops reading at the limit of records in flight', async () => {
    const cluster = ordersWith();
    const lines = 60_000;
    const stdin = Readable.from(Array.from({ length: 60 }, () => text('x\n'.repeat(lines / 60))));
    expect((await flotilla(['produce', 'orders', '--json'], { cluster, stdin })).json).toMatchObject({
      topic: 'orders',
      acknowledged: lines,
      bytes: lines,
    });
    expect(cluster.maxUnacknowledged).toBeLessThanOrEqual(50_000);
  });

  it('exits when it is interrupted while waiting for input', async () => {
    const stdin = new Readable({ read() {} });
    const cluster = ordersWith();
    let interrupt = () => {};
    cluster.failSend = () => {
      setTimeout(interrupt, 10);
      return undefined;
    };
    const done = flotilla(['produce', 'orders'], {
      cluster,
      stdin,
      interrupt: (stop) => {
        interrupt = stop;
      },
    });
    stdin.push('one\n');
    const outcome = await done;
    expect(outcome.code).toBe(1);
    expect(outcome.err).toContain('Stopped after 1 acknowledged record, before the end of the input');
  });

  it('explains the error if the input has no line breaks', async () => {
    const stdin = Readable.from(Array.from({ length: 13 }, () => new Uint8Array(8 * 2 ** 20).fill(1)));
    const outcome = await flotilla(['produce', 'orders'], { cluster: ordersWith(), stdin });
    expect(outcome.code).toBe(1);
    expect(outcome.err).toContain('Check that the input has one record per line.');
    expect(outcome.err).not.toContain('bug in Flotilla');
  });

  it('exits with 1 if it is interrupted before the end of its input', async () => {
    const cluster = ordersWith();
    let interrupt = () => {};
    async function* endless() {
      yield text('one\n');
      interrupt();
      yield text('two\n');
    }
    const outcome = await flotilla(['produce', 'orders'], {
      cluster,
      stdin: Readable.from(endless()),
      interrupt: (stop) => {
        interrupt = stop;
      },
    });
    expect(outcome.code).toBe(1);
    expect(outcome.err).toContain('before the end of the input');
  });
});
