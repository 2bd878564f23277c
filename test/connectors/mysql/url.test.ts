import { expect, it } from 'vitest';
import { parseMysqlUrl } from '../../../connectors/jdbc/mysql/url.ts';

const parse = (url: string) => parseMysqlUrl(url, { user: 'ann' });

it.each([
  ['jdbc:mysql://db/shop', ['db:3306'], 'shop'],
  ['jdbc:mariadb:sequential://a:1,[::1]:2/d%C3%A9p%C3%B4t?serverTimezone=UTC', ['a:1', '::1:2'], 'dépôt'],
  ['jdbc:mysql://db', ['db:3306'], ''],
])('%s has its hosts and its database', (url, hosts, database) => {
  expect([parse(url).hosts.map(({ name, port }) => `${name}:${port}`), parse(url).database]).toEqual([hosts, database]);
});

it.each([
  ['mysql', '', undefined],
  ['mysql', 'useSSL=true', undefined],
  ['mysql', 'useSSL=true&verifyServerCertificate=false', 'preferred'],
  ['mysql', 'useSSL=false', 'disabled'],
  ['mysql', 'useSSL=true&requireSSL=true', 'required'],
  ['mysql', 'verifyServerCertificate=TRUE', 'verify_ca'],
  ['mysql', 'sslMode=VERIFY_IDENTITY&useSSL=false', 'verify_identity'],
  ['mariadb', 'useSsl=true', 'verify_identity'],
  ['mariadb', 'useSsl=true&trustServerCertificate=true', 'required'],
  ['mariadb', 'sslMode=verify-ca', 'verify_ca'],
])('a URL for %s with ?%s has the mode %s', (driver, query, mode) => {
  expect(parse(`jdbc:${driver}://db/shop?${query}`).sslMode).toBe(mode);
});

it.each([
  ['jdbc:mysql:shop?password=hunter2', 'has no host'],
  ['jdbc:mysql://db/shop?password=hunter2&sessionVariables=a=1', 'sessionVariables'],
  ['jdbc:mysql://db/shop?socketTimeout=1s', 'number of milliseconds'],
])('%s is refused, without its password', (url, cause) => {
  expect(() => parse(url)).toThrow(cause);
  expect(() => parse(url)).not.toThrow('hunter2');
});
