/** Tests how flags, environment variables and profiles determine a command's connection settings. */
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import type { Command } from 'commander';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { FlotillaError } from '../../src/base/errors.ts';
import { defineProgram } from '../../src/cli/program.ts';
import { flotilla, type Setting } from './command-line.ts';
import { FakeCluster } from './fake.ts';

const PEM = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';
let home: string;

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'flotilla-profiles-'));
  write('ca.pem', PEM);
  write('prod.password', 'of prod\n');
  write(
    'profiles.yaml',
    '# mine\nprod:\n  bootstrap: prod-1:9400,prod-2:9400\n  ca: ca.pem\n  user: alice\n  passwordFile: prod.password\n',
  );
});
afterEach(() => rmSync(home, { recursive: true }));

function write(name: string, content: string | Uint8Array): string {
  writeFileSync(join(home, name), content);
  return join(home, name);
}

function run(line: string, env: Setting['env'] = {}, setting: Setting = {}) {
  const argv = line.split(' ').map((word) => word.replace(/^~/, home));
  return flotilla(argv, { ...setting, env: { HOME: home, FLOTILLA_PROFILES: '~/profiles.yaml', ...env } });
}

/** Returns `BOOTSTRAP tls|plain USER SECRET`, or the error message if the command did not connect. */
async function way(flags: string, env: Setting['env'] = {}, setting: Setting = {}): Promise<string> {
  let used = '';
  const connect: Setting['connect'] = async (bootstrap, _signal, { tls, sasl }) => {
    const { username = '-', password, token } = Object(sasl);
    const secret = password ?? token ?? '-';
    used = [bootstrap, tls === undefined ? 'plain' : 'tls', username, typeof secret === 'function' ? await secret() : secret].join(' ');
    return new FakeCluster().connect();
  };
  const { err } = await run(`${flags} topic list`.trim(), env, { ...setting, connect });
  return [used, ...err.split('\n').filter((line) => /^(?:flotilla|error):/.test(line))].join(' ').trim();
}

const PROD = 'prod-1:9400,prod-2:9400 tls alice of prod';
const staging = { FLOTILLA_BOOTSTRAP: 'staging:9400', FLOTILLA_USER: 'alice', FLOTILLA_PASSWORD: 'of staging' };

describe('connection settings', () => {
  it.each<[string, Setting['env'], string]>([
    ['', { FLOTILLA_USER: '', FLOTILLA_TLS: '' }, '127.0.0.1:7101 plain - -'],
    ['--bootstrap SSL://a:1', {}, 'SSL://a:1 tls - -'],
    ['--ca ~/ca.pem', { FLOTILLA_TLS: 'false' }, '127.0.0.1:7101 tls - -'],
    ['', { FLOTILLA_TLS: '"True"\r', FLOTILLA_TOKEN: 'a.b.c\r' }, '127.0.0.1:7101 tls - a.b.c'],
    ['', staging, 'staging:9400 plain alice of staging'],
    ['--profile prod', staging, PROD],
    ['--profile prod', { FLOTILLA_PROFILE: 'gone' }, PROD],
    ['', { FLOTILLA_PROFILE: 'prod' }, PROD],
    ['--bootstrap PROD-2:9400', { FLOTILLA_PROFILE: 'prod' }, 'PROD-2:9400 tls alice of prod'],
    ['--profile prod --bootstrap tunnel:1', {}, 'tunnel:1 tls alice of prod'],
    ['', { FLOTILLA_PROFILE: 'prod', FLOTILLA_PASSWORD: 'newer' }, 'prod-1:9400,prod-2:9400 tls alice newer'],
    ['', { FLOTILLA_PROFILE: 'prod', FLOTILLA_TOKEN: 'a.b.c' }, 'prod-1:9400,prod-2:9400 tls - a.b.c'],
    ['--bootstrap a:1 --user bob', { FLOTILLA_PASSWORD: 'his' }, 'a:1 plain bob his'],
  ])('%s with %j', async (flags, env, expected) => {
    expect(await way(flags, env)).toBe(expected);
  });

  it.each<[string, Setting['env'], RegExp]>([
    ['--bootstrap other:1', staging, /^other:1 plain - - .*FLOTILLA_ variables is for staging:9400, so it is not sent to other:1/],
    ['--bootstrap staging:9400,other:1', staging, /^\S+ plain - - .*is not sent/],
    ['', { FLOTILLA_PROFILE: 'prod', FLOTILLA_BOOTSTRAP: 'other:1' }, /^other:1 tls - - .*profile 'prod' is for prod-1/],
    ['--profile ~/open.yaml', staging, /^open:1 plain - - .*is not sent to open:1/],
    [
      '--profile ~/open.yaml',
      { FLOTILLA_PROFILE: 'prod', FLOTILLA_USER: 'a', FLOTILLA_PASSWORD: 'b' },
      /^open:1 plain - - .*is for prod-1/,
    ],
    ['--profile prod --user bob', {}, /^flotilla: There is no password for 'bob'/],
  ])('never send a password to the wrong broker or for the wrong user: %s with %j', async (flags, env, expected) => {
    write('open.yaml', 'bootstrap: open:1');
    expect(await way(flags, env)).toMatch(expected);
  });

  it.each<[string, Setting['env'], string]>([
    ['--user a --password hidden', {}, 'Use --password-file FILE, set FLOTILLA_PASSWORD, or omit it to be prompted'],
    ['--token=hidden', {}, 'Use --token-file FILE'],
    ['', { FLOTILLA_PASSWORD: 'hidden' }, 'a password without a user'],
    ['', { FLOTILLA_USER: 'a', FLOTILLA_PASSWORD: 'hidden', FLOTILLA_PASSWORD_FILE: 'f' }, 'both a password and a password file'],
    ['--user a --token-file f', {}, 'both a token file and a user'],
    ['--key k1', {}, 'a private key without a certificate'],
    ['', { FLOTILLA_KEY: '-----BEGIN PRIVATE KEY-----hidden' }, 'FLOTILLA_KEY must be the path of a file'],
    ['', { FLOTILLA_TLS: 'maybe' }, 'FLOTILLA_TLS must be true or false'],
    ['', { FLOTILLA_BOOTSTRAP: 'nowhere' }, 'FLOTILLA_BOOTSTRAP is invalid'],
    ['--ca ~/prod.password', {}, 'contains no PEM certificate'],
    ['--cert ~/ca.pem', {}, 'contains no PEM private key. Give --key'],
    ['--user a --password-file ~/ca.pem', {}, 'There are 3 lines'],
    ['--profile prdo', {}, "Use one of 'prod'"],
    ['--profile ~/profiles.yaml', {}, 'contains named profiles'],
  ])('are refused: %s with %j', async (flags, env, part) => {
    const said = await way(flags, env);
    expect(said).toContain(part);
    expect(said).not.toContain('hidden');
  });

  it.each([
    ['password: hidden', 'a profile must not contain secrets'],
    ['tsl: true', 'Did you mean tls?'],
    ['tls: maybe', 'Give true or false'],
    ['ca:', 'invalid ca. The value is empty'],
    ['user: [a', 'is not valid YAML'],
  ])('a profile with "%s" is refused', async (line, part) => {
    write('one.yaml', `bootstrap: a:1\n${line}\n`);
    const said = await way('--profile ~/one.yaml');
    expect([said.includes(part), said.includes('hidden')]).toEqual([true, false]);
  });

  it('are read from files with a byte order mark, UTF-16 or CRLF', async () => {
    write('pw', Buffer.from('\ufeff pä ss\r\n\r\n', 'utf16le'));
    write('one.yaml', '\ufeffBootstrap: [a:1, b:1]\r\nTLS: yes\r\nuser: 007\r\npassword-file: ~/pw\r\n');
    expect(await way('--profile ~/one.yaml')).toBe('a:1,b:1 tls 007  pä ss');
  });

  it('prompt for a missing password on a terminal, without echoing it', async () => {
    const terminal = () => ({ stdin: Object.assign(Readable.from(['typex\x7fd\r']), { isTTY: true }) });
    expect(await way('--user bob', {}, terminal())).toBe('127.0.0.1:7101 plain bob typed');
    expect((await run('--user bob topic list', {}, terminal())).err).toMatch(/^Password for 'bob' at 127\.0\.0\.1:7101: \n(?!.*type)/s);
  });
});

it.each([
  ['SASL_AUTHENTICATION_FAILED', '', {}, 'Add --user NAME with --password-file FILE'],
  ['SASL_AUTHENTICATION_FAILED', '--user a ', { FLOTILLA_PASSWORD: '"b"' }, 'The password has quotes around it'],
  ['SSL_HANDSHAKE_FAILED', '', {}, 'Add --tls'],
  ['SSL_HANDSHAKE_FAILED', '--tls ', {}, 'Add --ca FILE'],
  ['CLUSTER_AUTHORIZATION_FAILED', '', {}, 'flotilla user whoami'],
] as const)('%s with "%s" says what to add', async (code, flags, env, part) => {
  const connect = () => Promise.reject(new FlotillaError(code, 'No.'));
  for (const command of ['topic list', 'cluster health']) {
    expect(await run(`${flags}${command}`, env, { connect })).toMatchObject({ code: 1, err: expect.stringContaining(part) });
  }
});

it('no command defines a flag that is also global, except --password-file of `security init`', () => {
  const program = defineProgram({ stdout: process.stdout, stderr: process.stderr, env: {} }, () => {});
  const flagsBelow = (command: Command): unknown[] =>
    command.commands.flatMap((each) => [...each.options.map(({ long }) => long), ...flagsBelow(each)]);
  expect(program.options.map(({ long }) => long).filter((flag) => flagsBelow(program).includes(flag))).toEqual(['--password-file']);
});

describe('flotilla profile', () => {
  it('stores a password in a private file and removes it with the profile', async () => {
    const add = 'profile add test --bootstrap t:1 --ca ~/ca.pem --user bob --password-stdin';
    const added = await run(add, { FLOTILLA_PROFILE: 'prod' }, { stdin: 'hidden\r\n' });
    const file = join(home, 'secrets/test.password');
    const listed = [added, await run('profile list'), await run('profile show test --json')].map(({ out, err }) => out + err).join();
    expect(listed + readFileSync(join(home, 'profiles.yaml'), 'utf8')).toMatch(/^(?!.*hidden).*test +t:1 +yes +bob.*# mine/s);
    expect([statSync(file).mode & 0o777, await way('--profile test')]).toEqual([0o600, 't:1 tls bob hidden']);
    expect((await run(add, {}, { stdin: 'other' })).err).toContain('Add --replace');
    expect(await way('--profile test')).toBe('t:1 tls bob hidden');
    await run('profile remove test');
    await run('profile remove prod');
    expect([existsSync(file), existsSync(join(home, 'prod.password')), (await run('profile list --json')).json]).toEqual([false, true, []]);
  });

  it("removes the password file even if another profile's name ends with the same name", async () => {
    for (const name of ['test', 'loadtest']) await run(`profile add ${name} --user bob --password-stdin`, {}, { stdin: 'hidden' });
    await run('profile remove test');
    expect(['test', 'loadtest'].map((name) => existsSync(join(home, `secrets/${name}.password`)))).toEqual([false, true]);
  });

  it('imports a file into the default location and resolves paths relative to that file', async () => {
    write('admin.yaml', 'bootstrap: a:1\nca: ca.pem\nuser: admin\npasswordFile: prod.password\n');
    const env = { FLOTILLA_PROFILES: '', FLOTILLA_CLIENT_ID: 'not mine' };
    const { json } = await run('profile add 1 --from ~/admin.yaml --json', env);
    expect(json).toEqual({
      name: '1',
      bootstrap: 'a:1',
      tls: true,
      ca: join(home, 'ca.pem'),
      user: 'admin',
      passwordFile: join(home, 'prod.password'),
    });
    expect([existsSync(join(home, '.config/flotilla/profiles.yaml')), await way('--profile 1', env)]).toEqual([
      true,
      'a:1 tls admin of prod',
    ]);
    await run('profile remove 1', env);
    expect((await run('profile list --json', env)).json).toEqual([]);
  });

  it.each(['../x', 'a.yaml', '.'])('refuses the name %s', async (name) => {
    expect((await run(`profile add ${name}`)).code).toBe(2);
  });
});
