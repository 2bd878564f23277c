/** Tests the stores that keytool and openssl write, and the commands that the broker's errors suggest. */
import { execSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { silentLogger } from '../../../src/base/environment.ts';
import { Secret } from '../../../src/base/secret.ts';
import type { TlsSettings } from '../../../src/broker/config/security.ts';
import { Echo, portWith } from '../../port/echo-protocol.ts';
import { brokerTls, NO_KEYSTORE, settingsOf } from '../../port/secured.ts';
import { type TestCertificate, testCertificates } from '../../security/certificates.ts';

const { ca, broker, client, foreign, foreignCa } = await testCertificates();
const root = mkdtempSync(join(tmpdir(), "flotilla's stores-"));
afterAll(() => rmSync(root, { recursive: true }));
const PASSWORD = 'changeit';
const run = (command: string) => execSync(command, { cwd: root, stdio: 'pipe', input: `${PASSWORD}\n`.repeat(4) });
const exported = (name: string, options = '', password = PASSWORD) =>
  run(`openssl pkcs12 -export -in broker.pem -certfile authority.pem -out ${name} -passout pass:${password} ${options}`);
const keystore = (name: string, password = PASSWORD): Partial<TlsSettings> => ({
  keystore: { ...NO_KEYSTORE, location: join(root, name), password: new Secret(password) },
});
const truststore = (name: string): Partial<TlsSettings> => ({
  truststore: { type: undefined, location: join(root, name), certificates: undefined },
});
const open = (settings: Partial<TlsSettings>) => brokerTls(settingsOf(broker, foreignCa, settings));
const subjectsOf = async (settings: Partial<TlsSettings>) => (await open(settings)).certificates().map(({ subject }) => subject);

/** Runs the command at the end of the error message. openssl gets the password on stdin, because it would prompt on the terminal. */
async function followAdvice(settings: Partial<TlsSettings>, more = ''): Promise<void> {
  const { message } = await open(settings).catch((error) => error);
  const command = /: ((?:keytool|openssl) .*)$/.exec(message)?.[1];
  run(`${command} ${command?.startsWith('openssl') ? '-passin stdin' : ''} ${more}`);
}

writeFileSync(join(root, 'broker.pem'), broker.keystore);
writeFileSync(join(root, 'authority.pem'), ca);
exported('good.p12');
const WHOLE = ['CN=broker', 'CN=Test authority', 'CN=Another authority'];

test.each([
  ['', 'pässword'],
  ['', ''],
  ['-certpbe NONE -keypbe NONE', PASSWORD],
  ['-legacy -descert', PASSWORD],
  ['-certpbe AES-128-CBC -keypbe PBE-SHA1-3DES', PASSWORD],
])("openssl's PKCS12 with %j and the password %j is read", async (options, password) => {
  exported('a.p12', options, password);
  expect(await subjectsOf(keystore('a.p12', password))).toEqual(WHOLE);
});

test('a wrong password is reported', async () => {
  await expect(open(keystore('good.p12', 'other'))).rejects.toThrow(/password of .* is wrong/);
});

test('PKCS12 with RC2 is converted as the error says', async () => {
  exported('old.p12', '-legacy');
  await followAdvice(keystore('old.p12'));
  expect(await subjectsOf(keystore('keystore.pem'))).toEqual(WHOLE);
});

test('a JKS keystore is converted as the error says', async () => {
  run(`keytool -importkeystore -srckeystore good.p12 -destkeystore k.jks -deststoretype JKS`);
  await followAdvice(keystore('k.jks'));
  expect(await subjectsOf(keystore('keystore.p12'))).toEqual(WHOLE);
});

test.each([
  ['JKS', '', ''],
  ['PKCS12', '', ''],
  ['PKCS12', '-J-Dkeystore.pkcs12.legacy', '-legacy'],
])('a %s truststore %s is converted as the error says', async (type, options, more) => {
  for (const name of ['t.jks', 'ca.pem']) rmSync(join(root, name), { force: true });
  run(`keytool -importcert -noprompt -file authority.pem -keystore t.jks -storetype ${type} -storepass ${PASSWORD} ${options}`);
  await followAdvice(truststore('t.jks'), more);
  expect(await subjectsOf(truststore('ca.pem'))).toEqual(['CN=broker', 'CN=Test authority']);
});

test('the authority inside a PKCS12 keystore is not trusted to sign clients', async () => {
  const tls = await open({ ...keystore('good.p12'), clientAuth: 'required' });
  const { ports, port } = await portWith({ log: silentLogger, protocols: () => [new Echo('echo', 'hi')], tls: () => tls.serving('SSL') });
  onTestFinished(() => ports.close(0));
  const isServed = (own: TestCertificate) =>
    new Promise((resolve) => {
      const socket = connect({ host: '127.0.0.1', port, ca, ...own }).on('error', () => {});
      socket.once('data', () => resolve(true)).once('close', () => resolve(false));
      socket.write('hi');
    });
  expect([await isServed(foreign), await isServed(client)]).toEqual([true, false]);
});
