import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { Secret } from '../../../src/base/secret.ts';
import type { TlsSettings } from '../../../src/broker/config/security.ts';
import { ListenerTls } from '../../../src/platform/tls/listener.ts';
import { Received } from '../../port/echo-protocol.ts';
import { brokerTls, NO_KEYSTORE, settingsOf } from '../../port/secured.ts';
import { type TestCertificate, testCertificates } from '../../security/certificates.ts';

const { authority, ca, broker, client, expired, foreignCa } = await testCertificates();
const root = mkdtempSync(join(tmpdir(), 'flotilla-tls-'));
afterAll(() => rmSync(root, { recursive: true }));
const PASSWORD = 'pässword-7';
const keyPassword = new Secret(PASSWORD);
let files = 0;

type Keystore = Partial<TlsSettings['keystore']>;

function fileOf(content: string | Buffer): string {
  const path = join(root, `file-${files++}`);
  writeFileSync(path, content);
  return path;
}

function open(keystore: Keystore, more: Partial<TlsSettings> = {}, log = new Received()): Promise<ListenerTls> {
  return ListenerTls.open('SSL', settingsOf(broker, ca, { keystore: { ...NO_KEYSTORE, ...keystore }, ...more }), log);
}

const trusting = (location: string): Partial<TlsSettings> => ({ truststore: { type: undefined, location, certificates: undefined } });
const subjectsOf = (certificates: readonly X509Certificate[]) => certificates.map(({ subject }) => subject);
const encrypted = (type: 'pkcs8' | 'sec1') =>
  String(createPrivateKey(broker.key).export({ type, format: 'pem', cipher: 'aes-128-cbc', passphrase: PASSWORD }));
const inline = (key: string, change: (text: string) => string): Keystore => ({
  key: new Secret(change(key)),
  certificateChain: change(broker.cert + ca),
  keyPassword,
});
const whole = broker.key + broker.cert + ca;

describe('a keystore', () => {
  test.each<[string, Keystore]>([
    ['in any order, with unrelated certificates', { location: fileOf(ca + foreignCa + broker.cert + ca + broker.key) }],
    ['with its key in another file', { location: fileOf(broker.cert + ca), keyLocation: fileOf(broker.key) }],
    ['with CRLF and a byte order mark', { location: fileOf(`\ufeff${whole.replaceAll('\n', '\r\n')}`) }],
    ['in UTF-16', { location: fileOf(Buffer.from(`\ufeff${whole}`, 'utf16le')) }],
    ['with Bag Attributes', { location: fileOf(whole.replaceAll('-----BEGIN', 'Bag Attributes\n    friendlyName: a\n-----BEGIN')) }],
    ['with an encrypted key', { location: fileOf(encrypted('pkcs8') + broker.cert + ca), keyPassword }],
    ['as text with spaces for line breaks', inline(encrypted('pkcs8'), (text) => text.replaceAll('\n', ' '))],
    ['as text without line breaks, and a traditional key', inline(encrypted('sec1'), (text) => text.replaceAll('\n', ''))],
    ['as text with \\n for line breaks', inline(broker.key, (text) => text.replaceAll('\n', '\\n'))],
  ])('is read %s', async (_, keystore) => {
    expect(subjectsOf((await open(keystore)).current.chain)).toEqual(['CN=broker', 'CN=Test authority']);
  });

  const good = { location: fileOf(whole) };
  const jks = Buffer.from('feedfeed00000002', 'hex');
  test.each<[string, Keystore, Partial<TlsSettings>?]>([
    ['does not match any certificate', { location: fileOf(client.key + broker.cert) }],
    ['no private key', { location: fileOf(broker.cert) }],
    ['no certificate', { location: fileOf(broker.key) }],
    ['password is missing', { location: fileOf(encrypted('pkcs8') + broker.cert) }],
    ['password is wrong', { location: fileOf(encrypted('sec1') + broker.cert), keyPassword: new Secret(`${PASSWORD}!`) }],
    ['truncated or damaged', { location: fileOf(whole.slice(0, -40)) }],
    ['truncated or damaged', { location: fileOf(Buffer.from('30820400020103', 'hex')) }],
    ['is empty', { location: fileOf('') }],
    ['does not exist', { location: join(root, 'nothing') }],
    ['is not a file', { location: root }],
    ['holds PEM text', { location: whole }],
    ['Give it the text, not a path', { key: new Secret(PASSWORD), certificateChain: broker.cert }],
    ['are both set', { ...good, certificateChain: broker.cert }],
    ['keytool -importkeystore', { location: fileOf(jks) }],
    ['keytool -list -rfc', good, trusting(fileOf(jks))],
    ['openssl pkcs12 -nokeys', good, trusting(fileOf(Buffer.from('30820400020103', 'hex')))],
    ['openssl x509 -inform der', good, trusting(fileOf(new X509Certificate(ca).raw))],
    ['no certificate', good, trusting(fileOf(broker.key))],
    ['Use IANA names', good, { cipherSuites: ['ECDHE-RSA-AES128-GCM-SHA256'] }],
    ['no suite of TLSv1.2', good, { protocols: ['TLSv1.2'], cipherSuites: ['TLS_AES_128_GCM_SHA256'] }],
  ])('or another setting is refused with "%s", without revealing a secret', async (cause, keystore, more) => {
    const error = await open(keystore, more).catch((thrown) => thrown);
    expect(error).toMatchObject({ code: 'INVALID_CONFIG', message: expect.stringContaining(cause) });
    for (const secret of [PASSWORD, broker.key.split('\n')[1]]) expect(error.message).not.toContain(secret);
  });

  test('whose certificate has expired is used, with a warning', async () => {
    const log = new Received();
    await open({ location: fileOf(expired.keystore) }, {}, log);
    expect(log.lines).toMatchObject([['certificate.not-valid', { problem: expect.stringContaining('expired on 2021') }]]);
  });
});

describe('changed files', () => {
  async function looks(tls: ListenerTls, times: number): Promise<string | undefined> {
    for (let look = 0; look < times; look++) await tls.reloadIfChanged();
    return tls.current.chain[0].subject;
  }

  test('are loaded, including the truststore, when Kubernetes swaps its symlink', async () => {
    const mount = ({ cert, key }: TestCertificate, trusted: string) => {
      const directory = join(root, `..${files++}`);
      mkdirSync(directory);
      for (const [name, text] of Object.entries({ cert, key, trusted })) writeFileSync(join(directory, name), text);
      symlinkSync(directory, join(root, '..next'));
      renameSync(join(root, '..next'), join(root, '..data'));
    };
    mount(broker, ca);
    const at = (name: string) => join(root, '..data', name);
    const tls = await open({ location: at('cert'), keyLocation: at('key') }, trusting(at('trusted')));
    mount(client, ca + foreignCa);
    expect(await looks(tls, 2)).toBe('CN=alice');
    expect(subjectsOf(tls.current.authorities)).toEqual(['CN=Test authority', 'CN=Another authority']);
  });

  test.each<[string, (path: string) => void]>([
    ['truncated or damaged', (path) => writeFileSync(path, client.keystore.slice(0, -100))],
    ['does not match', (path) => writeFileSync(path, client.key + broker.cert)],
    ['expired', (path) => writeFileSync(path, expired.keystore)],
    ['does not exist', (path) => rmSync(path)],
  ])('that are invalid ("%s") cause one warning, and the old ones stay in use until they are fixed', async (cause, spoil) => {
    const log = new Received();
    const location = fileOf(broker.keystore);
    const tls = await open({ location }, {}, log);
    spoil(location);
    await tls.reloadIfChanged();
    expect(log.lines).toEqual([]);
    expect([await looks(tls, 3), tls.problem]).toEqual(['CN=broker', expect.stringContaining(cause)]);
    writeFileSync(location, client.keystore);
    expect([await looks(tls, 4), tls.problem]).toEqual(['CN=alice', undefined]);
    expect(log.lines.map(([event]) => event)).toEqual(['certificates.not-loaded', 'certificates.loaded']);
  });

  test('are loaded when the only change is an authority removed from the truststore', async () => {
    const trusted = fileOf(ca + foreignCa);
    const tls = await open({ location: fileOf(broker.keystore) }, trusting(trusted));
    writeFileSync(trusted, ca);
    await looks(tls, 2);
    expect(subjectsOf(tls.current.authorities)).toEqual(['CN=Test authority']);
  });

  test('are loaded only once their certificate becomes valid', async () => {
    const notBefore = new Date(Date.now() + 60_000);
    const location = fileOf(broker.keystore);
    const tls = await open({ location });
    writeFileSync(location, (await authority.issue('CN=next', { notBefore })).keystore);
    expect(await looks(tls, 3)).toBe('CN=broker');
    vi.setSystemTime(notBefore);
    onTestFinished(() => void vi.useRealTimers());
    expect(await looks(tls, 1)).toBe('CN=next');
  });
});

test('a broker lists each certificate in use once', async () => {
  const tls = await brokerTls(settingsOf({ ...expired, cert: expired.cert + ca }, foreignCa + ca));
  expect(tls.certificates()).toMatchObject([
    { listener: 'SSL', subject: 'CN=expired', notAfterMs: Date.UTC(2021, 0), isAuthority: false, neededBy: 'listener', problem: undefined },
    { subject: 'CN=Test authority', isAuthority: true, neededBy: 'listener' },
    { subject: 'CN=Another authority', isAuthority: true, neededBy: 'nobody' },
  ]);
});
