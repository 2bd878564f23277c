/** PKCS12 files that mix the optional forms of RFC 7292 and RFC 8018. */
import { createCipheriv, createPrivateKey, type KeyObject, pbkdf2Sync, X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { isPkcs12, readPkcs12 } from '../../../src/platform/tls/pkcs12.ts';
import { testCertificates } from '../../security/certificates.ts';

function der(tag: number, ...parts: Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const size = length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.of(tag, ...size), content]);
}

const sequence = (...parts: Buffer[]) => der(0x30, ...parts);
const integer = (...bytes: number[]) => der(2, Buffer.of(...bytes));
const oid = (hex: string) => der(6, Buffer.from(hex, 'hex'));
/** An identifier under 1.2.840.113549. */
const rsa = (hex: string) => oid(`2a864886f70d${hex}`);
const DIGESTS = { sha1: '07', sha224: '08', sha256: '09', sha384: '0a', sha512: '0b' };
const CIPHERS = { 128: '02', 192: '16', 256: '2a' };
const FRIENDLY_NAME = der(0x31, sequence(rsa('010914'), der(0x31, der(0x1e, Buffer.of(0, 0x61)))));

const bag = (type: string, value: Buffer, ...attributes: Buffer[]) => sequence(rsa(`010c0a01${type}`), der(0xa0, value), ...attributes);
const certificateBag = ({ raw }: X509Certificate, ...attributes: Buffer[]) =>
  bag('03', sequence(rsa('01091601'), der(0xa0, der(4, raw))), ...attributes);
const keyBag = (key: KeyObject, passphrase?: string) =>
  passphrase === undefined
    ? bag('01', key.export({ type: 'pkcs8', format: 'der' }), FRIENDLY_NAME)
    : bag('02', key.export({ type: 'pkcs8', format: 'der', cipher: 'aes-256-cbc', passphrase }));
const data = (...content: Buffer[]) => sequence(rsa('010701'), der(0xa0, der(4, sequence(...content))));

interface Encryption {
  readonly bits: keyof typeof CIPHERS;
  /** SHA-1 if it is left out. */
  readonly digest?: keyof typeof DIGESTS;
  readonly hasKeyLength?: boolean;
}

function encrypted({ bits, digest, hasKeyLength }: Encryption, ...bags: Buffer[]): Buffer {
  const salt = Buffer.alloc(8, bits / 8);
  const iv = Buffer.alloc(16, bits / 4);
  const cipher = createCipheriv(`aes-${bits}-cbc`, pbkdf2Sync('store', salt, 256 + bits / 8, bits / 8, digest ?? 'sha1'), iv);
  const optional = [...(hasKeyLength ? [integer(bits / 8)] : []), ...(digest ? [sequence(rsa(`02${DIGESTS[digest]}`), der(5))] : [])];
  const derivation = sequence(rsa('01050c'), sequence(der(4, salt), integer(1, bits / 8), ...optional));
  const algorithm = sequence(rsa('01050d'), sequence(derivation, sequence(oid(`6086480165030401${CIPHERS[bits]}`), der(4, iv))));
  const content = der(0x80, cipher.update(sequence(...bags)), cipher.final());
  return sequence(rsa('010706'), der(0xa0, sequence(integer(0), sequence(rsa('010701'), algorithm, content))));
}

test('a file may mix plain and encrypted parts, ciphers, digests, key passwords and unknown bags, in any order', async () => {
  const { broker, client, expired, foreign, wrongHost } = await testCertificates();
  const pairs = [broker, client, expired, foreign, wrongHost];
  const keys = pairs.slice(0, 3).map(({ key }) => createPrivateKey(key));
  const certificates = pairs.map(({ cert }) => new X509Certificate(cert));
  const secretBag = bag('05', sequence(rsa('010701'), der(0xa0, der(4))));
  const safes = [
    data(keyBag(keys[0]!, 'key'), secretBag, certificateBag(certificates[0]!, FRIENDLY_NAME)),
    encrypted({ bits: 128 }, certificateBag(certificates[1]!), keyBag(keys[1]!)),
    encrypted({ bits: 192, hasKeyLength: true }, certificateBag(certificates[2]!)),
    encrypted({ bits: 256, digest: 'sha256' }, keyBag(keys[2]!, 'store')),
    encrypted({ bits: 256, digest: 'sha512', hasKeyLength: true }, secretBag, certificateBag(certificates[3]!, FRIENDLY_NAME)),
    encrypted({ bits: 128, digest: 'sha384' }, certificateBag(certificates[4]!)),
    encrypted({ bits: 192, digest: 'sha224' }),
    encrypted({ bits: 256, digest: 'sha1' }, secretBag),
    data(),
  ];
  const named = (content: { keys: readonly KeyObject[]; certificates: readonly X509Certificate[] }) => [
    content.keys.map((key) => key.export({ type: 'pkcs8', format: 'pem' })).sort(),
    content.certificates.map(({ fingerprint256 }) => fingerprint256).sort(),
  ];
  for (const order of [safes, safes.toReversed(), [...safes.slice(3), ...safes.slice(0, 3)]]) {
    const file = sequence(integer(3), data(...order));
    const content = readPkcs12(file, 'store', 'key');
    expect([isPkcs12(file), typeof content === 'string' ? content : named(content)]).toEqual([true, named({ keys, certificates })]);
    expect([readPkcs12(file, 'store', undefined), readPkcs12(file, 'wrong', 'key')]).toEqual(['password', 'password']);
  }
});
