import { Writable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { flotilla } from '../command-line.ts';
import { ordersWith } from '../fake.ts';

describe('consume', () => {
  it('passes --rack to the consumer, and warns if no broker is in that rack', async () => {
    const cluster = ordersWith('a');
    cluster.racks = ['x', 'y', undefined];
    const argv = ['consume', 'orders', '--from', 'beginning', '--until-end', '--rack'];
    expect(await flotilla([...argv, 'y'], { cluster })).toMatchObject({ code: 0, out: 'a\n', err: '' });
    expect(cluster.consumers).toMatchObject([{ rack: 'y' }]);
    const { err } = await flotilla([...argv, 'z'], { cluster });
    expect(err).toBe("No broker is in rack 'z' (the racks are x, y). Reading from the leaders.\n");
  });

  it('prints all values with --until-end', async () => {
    const { out, code } = await flotilla(['consume', 'orders', '--from', 'beginning', '--until-end'], {
      cluster: ordersWith('a', 'b', 'c', 'd'),
    });
    expect({ code, lines: out.trim().split('\n').sort() }).toEqual({ code: 0, lines: ['a', 'b', 'c', 'd'] });
  });

  it('stops at the end even if the last records were compacted away', async () => {
    const cluster = ordersWith('a', 'b', 'c', 'd');
    for (const { logs } of cluster.topics.values()) for (const log of logs) cluster.compacted.add(log.at(-1)!);
    expect(await flotilla(['consume', 'orders', '--from', 'beginning', '--until-end'], { cluster })).toMatchObject({ code: 0 });
  });

  it('exits at once if there is nothing to read', async () => {
    expect(await flotilla(['consume', 'orders', '--until-end'], { cluster: ordersWith() })).toMatchObject({ code: 0, out: '' });
    const { code, out } = await flotilla(['consume', 'orders', '--from', 'end', '--until-end'], { cluster: ordersWith('a') });
    expect({ code, out }).toEqual({ code: 0, out: '' });
    const beyond = await flotilla(['consume', 'orders', '--from', '1797984001', '--until-end'], { cluster: ordersWith('a') });
    expect(beyond.err).toBe('There is nothing to read: the topic ends before offset 1797984001.\n');
  });

  it('starts at the beginning by default with --until-end', async () => {
    expect(await flotilla(['consume', 'orders', '--until-end'], { cluster: ordersWith('a') })).toMatchObject({ code: 0, out: 'a\n' });
  });

  it('prints JSON objects', async () => {
    const argv = ['consume', 'orders', '--from', 'beginning', '--partition', '1', '--until-end', '--format', 'json'];
    const { out } = await flotilla(argv, { cluster: ordersWith('a', 'b') });
    expect(
      out
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line)),
    ).toEqual([{ topic: 'orders', partition: 1, offset: 0, timestamp: 1001, key: 'k1', value: 'b', headers: { h: 'x' } }]);
  });

  it.each([
    [
      ['--from', '1'],
      ['d', 'e'],
    ],
    [
      ['--from', '@1970-01-01T00:00:01.003Z'],
      ['d', 'e'],
    ],
    [
      ['--from', 'beginning', '--partition', '0'],
      ['a', 'd'],
    ],
    [['--from', 'beginning', '--max', '1'], ['a']],
  ])('%j', async (options, expected) => {
    const { out } = await flotilla(['consume', 'orders', '--until-end', ...options], { cluster: ordersWith('a', 'b', 'c', 'd', 'e') });
    expect(out.trim().split('\n').sort()).toEqual(expected);
  });

  it('prints keys before values', async () => {
    const argv = ['consume', 'orders', '--from', 'beginning', '--until-end', '--format', 'key-value'];
    expect((await flotilla(argv, { cluster: ordersWith('a') })).out).toBe('k0\ta\n');
  });

  it('lists the valid partitions if --partition is out of range', async () => {
    const { code, err } = await flotilla(['consume', 'orders', '--partition', '3'], { cluster: ordersWith() });
    expect({ code, err }).toMatchObject({ code: 1, err: expect.stringContaining('Its partitions are 0 to 2') });
  });

  it('round-trips arbitrary bytes through base64', async () => {
    const key = Buffer.from([0, 10, 9, 255]);
    const value = Buffer.from(Array.from({ length: 256 }, (_, at) => at));
    const cluster = ordersWith();
    cluster.append('orders', 0, { key, value });
    cluster.add('copy');
    const argv = ['consume', 'orders', '--from', 'beginning', '--until-end', '--format', 'key-value', '--encoding', 'base64'];
    const { out } = await flotilla(argv, { cluster });
    await flotilla(['produce', 'copy', '--key-separator', '\\t', '--encoding', 'base64'], { cluster, stdin: out });
    expect(cluster.topic('copy').logs[0]).toMatchObject([{ key, value }]);
  });

  it('prints a value byte for byte if no encoding is given', async () => {
    const cluster = ordersWith();
    cluster.append('orders', 0, { value: Buffer.from([0, 128, 255]) });
    const { bytes } = await flotilla(['consume', 'orders', '--from', 'beginning', '--until-end'], { cluster });
    expect([...bytes]).toEqual([0, 128, 255, 10]);
  });

  it('exits with 0 when the pipe is closed', async () => {
    let lines = 0;
    const stdout = new Writable({
      write(_chunk, _encoding, done) {
        lines++;
        done(lines > 2 ? Object.assign(new Error('write EPIPE'), { code: 'EPIPE' }) : undefined);
      },
    });
    const cluster = ordersWith(...Array.from({ length: 100 }, (_, at) => String(at)));
    expect(await flotilla(['consume', 'orders', '--from', 'beginning'], { cluster, stdout })).toMatchObject({ code: 0, err: '' });
    expect(lines).toBe(3);
  });

  it('fails with the cause if it cannot write its output', async () => {
    const stdout = new Writable({
      write(_chunk, _encoding, done) {
        done(Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC', syscall: 'write' }));
      },
    });
    const outcome = await flotilla(['consume', 'orders', '--from', 'beginning'], { cluster: ordersWith('a', 'b'), stdout });
    expect(outcome).toMatchObject({ code: 1, err: 'flotilla: ENOSPC: no space left on device, write\n' });
  });

  it('in a group, commits the records that it printed and resumes after them', async () => {
    const cluster = ordersWith('a', 'b', 'c', 'd', 'e');
    expect(await flotilla(['consume', 'orders', '--group', 'g', '--max', '2'], { cluster })).toMatchObject({ code: 0, out: 'a\nd\n' });
    expect([...cluster.committed]).toEqual([['g/orders/0', 2]]);
    const interrupt = (stop: () => void) => void setTimeout(stop, 20);
    expect(await flotilla(['consume', 'orders', '--group', 'g'], { cluster, interrupt })).toMatchObject({ code: 0, out: 'b\ne\nc\n' });
    expect([...cluster.committed.values()]).toEqual([2, 2, 1]);
  });

  it('in a group, does not commit records that it could not print', async () => {
    const stdout = new Writable({
      write(chunk, _encoding, done) {
        done(String(chunk).includes('c') ? Object.assign(new Error('write EPIPE'), { code: 'EPIPE' }) : undefined);
      },
    });
    const cluster = ordersWith('a', 'b', 'c');
    expect(await flotilla(['consume', 'orders', '--group', 'g'], { cluster, stdout })).toMatchObject({ code: 0, err: '' });
    expect(cluster.committed.has('g/orders/2')).toBe(false);
  });

  it('in a group, stops when all existing records are committed, by any member', async () => {
    const cluster = ordersWith('a', 'b', 'c', 'd');
    cluster.committed.set('g/orders/1', 1);
    expect(await flotilla(['consume', 'orders', '--group', 'g', '--until-end'], { cluster })).toMatchObject({ code: 0, out: 'a\nd\nc\n' });
    expect(await flotilla(['consume', 'orders', '--group', 'g', '--until-end'], { cluster })).toMatchObject({ code: 0, out: '' });
  });

  it.each([
    ['--partition', '0'],
    ['--from', '17'],
  ])('refuses an option that conflicts with --group: %s', async (...options) => {
    const { code, err } = await flotilla(['consume', 'orders', '--group', 'g', ...options], { cluster: ordersWith('a') });
    expect(code).toBe(2);
    expect(err).toContain('group');
  });

  it('explains on a terminal that it is waiting for new records', async () => {
    const stdout = Object.assign(new Writable({ write: (_chunk, _encoding, done) => done() }), { isTTY: true });
    const interrupt = (stop: () => void) => void setImmediate(stop);
    const said = async (...options: string[]) =>
      (await flotilla(['consume', 'orders', ...options], { cluster: ordersWith('a'), interrupt, stdout })).err;
    expect(await said()).toContain('Add --from beginning to read existing ones');
    expect(await said('--from', 'end')).toBe('');
    expect(await said('--until-end')).toBe('');
  });

  it('exits with 0 when it is interrupted', async () => {
    const interrupt = (stop: () => void) => void setImmediate(stop);
    expect(await flotilla(['consume', 'orders'], { cluster: ordersWith(), interrupt })).toMatchObject({ code: 0, out: '' });
  });
});
