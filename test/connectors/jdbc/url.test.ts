import { describe, expect, it } from 'vitest';
import { parseUrl } from '../../../connectors/jdbc/postgresql/url.ts';

const parse = (url: string) => parseUrl(url, { user: 'ann', password: 'from-key' });

describe('a JDBC URL', () => {
  it.each([
    ['jdbc:postgresql://db.example:6432/shop', ['db.example:6432'], 'shop'],
    ['jdbc:postgresql://a,b:2,[::1]:3/my+d%C3%A9p%C3%B4t?x=1', ['a:5432', 'b:2', '::1:3'], 'my dépôt'],
    ['jdbc:postgresql:shop', ['localhost:5432'], 'shop'],
    ['jdbc:postgresql://db/', ['db:5432'], 'ann'],
  ])('%s has its hosts and its database', (url, hosts, database) => {
    expect(parse(url).hosts.map(({ name, port }) => `${name}:${port}`)).toEqual(hosts);
    expect(parse(url).database).toBe(database);
  });

  it('takes precedence over the keys', () => {
    const { user, parameters } = parse('jdbc:postgresql://db/shop?user=bob&password=a%26b+c');
    expect([user, parameters.get('password')]).toEqual(['bob', 'a&b c']);
  });

  it.each([
    ['', undefined],
    ['ssl', 'verify-full'],
    ['ssl=true', 'verify-full'],
    ['ssl=false', 'prefer'],
    ['ssl=true&sslmode=require', 'require'],
    ['ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory', 'require'],
  ])('with ?%s has the sslmode %s', (query, mode) => {
    expect(parse(`jdbc:postgresql://db/shop?${query}`).sslMode).toBe(mode);
  });

  it.each([
    ['jdbc:oracle:thin:ann/hunter2@db', 'only PostgreSQL, MySQL and MariaDB, and the URL is for oracle'],
    ['postgres://ann:hunter2@db/shop', 'no JDBC URL'],
    ['jdbc:postgresql://ann:hunter2@db/shop', 'no login before its host'],
    ['jdbc:postgresql://db:70000/shop', 'wrong host or port'],
    ['jdbc:postgresql://db/100%', 'wrong escape'],
    ['jdbc:postgresql://db/shop?sslmode=yes', 'sslmode must be one of'],
    ['jdbc:postgresql://db/shop?socketTimeout=-1', 'number of seconds'],
    ['jdbc:postgresql://db/shop?socketFactory=com.example.Factory', 'needs the Java driver'],
    ['jdbc:postgresql://db/shop?user=', 'user is missing'],
  ])('%s is refused', (url, message) => {
    expect(() => parse(url)).toThrow(message);
    expect(() => parse(url)).not.toThrow('hunter2');
  });
});
