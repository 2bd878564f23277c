/** These tests neither connect nor resolve a name. The lookup is a mock. */
import { isIP } from 'node:net';
import { describe, expect, it } from 'vitest';
import { HostLimits } from '../../../src/worker/system/hosts.ts';

function limits(allowed: readonly string[], answer: readonly string[] | Error = ['192.0.2.1']) {
  const asked: string[] = [];
  const hosts = new HostLimits(allowed, async (host) => {
    asked.push(host);
    if (answer instanceof Error) throw answer;
    return answer.map((address) => ({ address, family: isIP(address) }));
  });
  const addresses = async (host: string, port = 80) => (await hosts.addresses(host, port)).map(({ address }) => address);
  return { addresses, asked };
}

const REFUSED = { code: 'CONNECTOR_FAILED', message: expect.stringContaining('flotilla.connect.allowed.hosts') };

describe('an entry', () => {
  it.each([
    ['db', 'db', 80],
    [' DB. ', 'Db.', 80],
    ['db:5432', 'db', 5432],
    ['*.example.com', 'a.b.example.com', 80],
    ['*:443', 'any', 443],
    ['*', '2001:db8::1', 80],
    ['192.0.2.1', 'db', 80],
    ['192.0.2.0/24:5432', '192.0.2.255', 5432],
    ['192.0.2.0/24', '::ffff:192.0.2.7', 80],
    ['2001:db8::/32', '[2001:DB8:0::1]', 80],
    ['[2001:db8::1]:443', '2001:db8::1', 443],
  ])('%s allows %s at port %i', async (entry, host, port) => {
    expect(await limits([entry]).addresses(host, port)).toHaveLength(1);
  });

  it.each([
    ['db', 'db.example.com', 80],
    ['db', 'mydb', 80],
    ['db', '192.0.2.1', 80],
    ['db:5432', 'db', 5433],
    ['*.example.com', 'example.com', 80],
    ['*.example.com', 'badexample.com', 80],
    ['*.example.com', 'a.example.com.test', 80],
    ['*:443', 'any', 80],
    ['192.0.2.0/24:5432', 'db', 80],
    ['192.0.2.0/25', '192.0.2.128', 80],
    ['[2001:db8::1]:443', '2001:db8::2', 443],
  ])('%s refuses %s at port %i, without a lookup', async (entry, host, port) => {
    const { addresses, asked } = limits([entry]);
    await expect(addresses(host, port)).rejects.toMatchObject(REFUSED);
    expect(asked).toEqual([]);
  });

  it.each(['', 'http://db', 'db:port', 'db:0', 'db:65536', 'a*.example.com', '192.0.2.0/33', '192.0.2.0/', '::/129', 'db/8', 'a b'])(
    '%j is a mistake',
    (entry) => expect(() => limits([entry])).toThrow('Write a host as db, db:5432'),
  );
});

it('an empty list allows nothing', async () => {
  await expect(limits([]).addresses('db')).rejects.toMatchObject(REFUSED);
});

it('gives only the addresses of a name that are allowed, those of IPv4 first', async () => {
  const answer = ['2001:db8::1', '198.51.100.1', '192.0.2.1'];
  expect(await limits(['192.0.2.0/24', '2001:db8::/32'], answer).addresses('db')).toEqual(['192.0.2.1', '2001:db8::1']);
  await expect(limits(['203.0.113.0/24'], answer).addresses('db')).rejects.toMatchObject(REFUSED);
});

it('a name that does not resolve is an outage', async () => {
  const { addresses } = limits(['*'], Object.assign(new Error('mock'), { code: 'ENOTFOUND' }));
  await expect(addresses('db')).rejects.toMatchObject({ retriable: true, message: 'The name db does not resolve (ENOTFOUND).' });
});

it.each(['', 'a/b', 'a b', 'ann@db', 'db:80', 'db\0.example.com', 'a'.repeat(254)])('%j is not a host', async (host) => {
  const { addresses, asked } = limits(['*']);
  await expect(addresses(host)).rejects.toThrow('is not the name or address of a host');
  expect(asked).toEqual([]);
});

describe('a link-local or metadata address', () => {
  const WIDE = ['*', '*.example.com', '0.0.0.0/0', '::/0', '169.0.0.0/8', 'fc00::/7'];
  const SPELLINGS = [
    ...['169.254.0.0', '169.254.169.254', '169.254.255.255', '100.100.100.200'],
    ...['::ffff:169.254.169.254', '::ffff:a9fe:a9fe', '0:0:0:0:0:FFFF:A9FE:A9FE', '64:ff9b::169.254.169.254'],
    ...['fe80::1', 'FE80:0:0:0:0:0:0:1', 'fe80::1%eth0', 'febf::1', 'fd00:ec2::254', 'fd20:ce::254'],
  ];

  it.each(SPELLINGS)('%s is refused under wildcards and wide ranges, also behind a name', async (address) => {
    const { addresses } = limits(WIDE, [address]);
    for (const host of [address, `[${address}]`, `${address}.`, 'a.example.com'])
      await expect(addresses(host)).rejects.toMatchObject(REFUSED);
  });

  it.each(['2852039166', '0xa9fea9fe', '0251.0376.0251.0376', '169.254.43518'])(
    '%s is judged by what the lookup makes of it',
    async (host) => {
      await expect(limits(WIDE, ['169.254.169.254']).addresses(host)).rejects.toMatchObject(REFUSED);
    },
  );

  it("is left out of a name's addresses, and its neighbours are not", async () => {
    const { addresses } = limits(['*'], ['169.253.255.255', '169.254.0.1', '169.255.0.0']);
    expect(await addresses('db')).toEqual(['169.253.255.255', '169.255.0.0']);
  });

  it.each(['169.254.1.2', '169.254.1.0/24', 'printer', 'printer:80'])('is allowed once %s lists it', async (entry) => {
    const { addresses } = limits(['*', entry], ['169.254.1.2']);
    expect(await addresses('printer')).toEqual(['169.254.1.2']);
    await expect(addresses('169.254.2.2')).rejects.toMatchObject(REFUSED);
  });

  it('is not allowed by a wide range that is written with such an address', async () => {
    await expect(limits(['169.254.0.0/8']).addresses('169.254.1.2')).rejects.toMatchObject(REFUSED);
  });
});
