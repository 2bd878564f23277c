/** The broker settings for the object store's server, login and encryption. */
import { fromBase64 } from '../../base/base64.ts';
import { FlotillaError } from '../../base/errors.ts';
import { Secret } from '../../base/secret.ts';
import type { StoreSettings } from '../../base/store-settings.ts';
import { parseStoreUrl } from '../../base/store-url.ts';
import type { ConfigKey } from './value.ts';

const plain = { type: 'string', default: undefined, dynamic: false } as const;
const secret = { ...plain, isSecret: true } as const;

export const storeKeys = [
  {
    key: 'flotilla.remote.storage.endpoint',
    ...plain,
    doc: "The store's server, such as https://storage.googleapis.com. If not set, it is Amazon's or Microsoft's.",
  },
  {
    key: 'flotilla.remote.storage.region',
    ...plain,
    doc: "The region of an S3 bucket. If not set, the broker tries AWS_REGION or us-east-1, and follows the server's answer.",
  },
  {
    key: 'flotilla.remote.storage.path.style',
    type: 'enum',
    default: 'auto',
    values: ['auto', 'true', 'false'],
    dynamic: false,
    doc: "Whether S3's requests name the bucket in the path, and not in the host. With auto they do if an endpoint is set, or the name does not fit a host.",
  },
  {
    key: 'flotilla.remote.storage.access.key.id',
    ...plain,
    doc: "The id of S3's access key. Without a key or a token, the broker uses its machine's cloud identity.",
  },
  { key: 'flotilla.remote.storage.secret.key', ...secret, doc: "S3's secret access key, or the key of an Azure storage account." },
  { key: 'flotilla.remote.storage.token', ...secret, doc: "S3's session token, or Azure's shared access signature (SAS)." },
  {
    key: 'flotilla.remote.storage.ca.location',
    ...plain,
    doc: "A PEM file with the authorities of the store's certificate. If not set, the public authorities are trusted.",
  },
  {
    key: 'flotilla.remote.storage.sse.algorithm',
    type: 'enum',
    default: 'none',
    values: ['none', 'AES256', 'aws:kms', 'aws:kms:dsse'],
    dynamic: false,
    doc: "The server-side encryption that each upload to S3 asks for, in the header x-amz-server-side-encryption. With none, the bucket's default applies.",
  },
  {
    key: 'flotilla.remote.storage.sse.kms.key.id',
    ...plain,
    doc: "The ARN, id or alias of the KMS key for aws:kms or aws:kms:dsse. If not set, S3 uses Amazon's key aws/s3.",
  },
  {
    key: 'flotilla.remote.storage.sse.scope',
    ...plain,
    doc: "The encryption scope that each upload to Azure names. If not set, the container's default applies.",
  },
  {
    key: 'flotilla.remote.storage.encryption.keys',
    ...secret,
    doc: 'Comma-separated keys, each from `openssl rand -base64 32`. The first encrypts all that goes to the store, and the others only decrypt. Nothing can be read without its key. Backups need a key, or the value `none`.',
  },
] as const satisfies readonly ConfigKey[];

type StoreKey = (typeof storeKeys)[number]['key'];

/** Returns a setting's value, or undefined if it has none. */
type SettingText = (key: StoreKey | 'flotilla.remote.storage.url') => string | undefined;

/** A broker's settings for connecting to the object store and encrypting its objects. */
export interface StoreConfig extends StoreSettings {
  /** Whether new objects are encrypted. `none` is the operator's choice, which backups need if there is no key. */
  readonly encryption: 'key' | 'none' | 'unset';
}

const KEY_BYTES = 32;

/** Builds and validates the store's connection and encryption settings. Throws INVALID_CONFIG. */
export function storeConfig(text: SettingText): StoreConfig {
  const hidden = (key: StoreKey) => {
    const value = text(key);
    return value === undefined ? undefined : new Secret(value);
  };
  const endpoint = text('flotilla.remote.storage.endpoint');
  const region = text('flotilla.remote.storage.region');
  if (endpoint !== undefined && !/^https?:\/\/(?:[\w.-]+|\[[\da-f:]+\])(?::\d{1,5})?(?:\/[\w./-]*)?$/i.test(endpoint))
    refuse('flotilla.remote.storage.endpoint is not valid. Write https://HOST or http://HOST:PORT, without a login or parameters.');
  if (region !== undefined && !/^[\w-]+$/.test(region))
    refuse(`flotilla.remote.storage.region=${region} is not valid. Set it to a region's code, such as eu-west-1.`);
  const accessKeyId = text('flotilla.remote.storage.access.key.id');
  const secretKey = hidden('flotilla.remote.storage.secret.key');
  if (accessKeyId !== undefined && secretKey === undefined)
    refuse('flotilla.remote.storage.access.key.id is set without its secret. Set flotilla.remote.storage.secret.key too.');
  const pathStyle = text('flotilla.remote.storage.path.style');
  return {
    endpoint: endpoint?.replace(/\/+$/, ''),
    region,
    isPathStyle: pathStyle === 'auto' ? undefined : pathStyle === 'true',
    accessKeyId,
    secretKey,
    token: hidden('flotilla.remote.storage.token'),
    caLocation: text('flotilla.remote.storage.ca.location'),
    ...serverSideEncryption(text),
    ...ownEncryption(text('flotilla.remote.storage.encryption.keys')),
  };
}

function ownEncryption(keys: string | undefined): Pick<StoreConfig, 'encryption' | 'encryptionKeys'> {
  if (keys === undefined) return { encryption: 'unset', encryptionKeys: [] };
  if (keys === 'none') return { encryption: 'none', encryptionKeys: [] };
  return { encryption: 'key', encryptionKeys: keys.split(',').map(encryptionKey) };
}

/** Reads the settings for server-side encryption, and refuses those that would have no effect, so that nobody relies on them. */
function serverSideEncryption(text: SettingText): Pick<StoreSettings, 'sseAlgorithm' | 'sseKmsKeyId' | 'sseScope'> {
  const algorithm = text('flotilla.remote.storage.sse.algorithm');
  const sseAlgorithm = algorithm === 'none' ? undefined : algorithm;
  const sseKmsKeyId = text('flotilla.remote.storage.sse.kms.key.id');
  const sseScope = text('flotilla.remote.storage.sse.scope');
  const url = text('flotilla.remote.storage.url');
  const kind = url === undefined ? undefined : parseStoreUrl(url, 'flotilla.remote.storage.url').kind;
  if (sseAlgorithm !== undefined && kind !== undefined && kind !== 's3')
    refuse('flotilla.remote.storage.sse.algorithm is only for a store with an s3:// URL. Remove it.');
  if (sseScope !== undefined && kind !== undefined && kind !== 'azure')
    refuse('flotilla.remote.storage.sse.scope is only for a store with an azure:// URL. Remove it.');
  if (sseKmsKeyId !== undefined && !sseAlgorithm?.startsWith('aws:kms'))
    refuse('flotilla.remote.storage.sse.kms.key.id needs encryption by KMS. Set flotilla.remote.storage.sse.algorithm=aws:kms too.');
  if (sseKmsKeyId !== undefined && !/^[!-~]+$/.test(sseKmsKeyId))
    refuse("flotilla.remote.storage.sse.kms.key.id is not valid. Set it to the key's ARN, id or alias.");
  if (sseScope !== undefined && !/^[\w-]+$/.test(sseScope))
    refuse("flotilla.remote.storage.sse.scope is not valid. Set it to the scope's name.");
  return { sseAlgorithm, sseKmsKeyId, sseScope };
}

/**
 * Parses an encryption key, and refuses one that does not look random. Keys are not stretched, so anyone with an object could guess a
 * password. A random key fails these checks less than once in 10^13.
 */
function encryptionKey(given: string, at: number): Secret {
  const text = given.trim();
  const isHex = /^(?:[\da-f]{2})+$/i.test(text);
  const bytes = isHex ? Uint8Array.fromHex(text) : fromBase64(text);
  const name = `Key ${at + 1} of flotilla.remote.storage.encryption.keys`;
  const advice = 'Make one with `openssl rand -base64 32`.';
  if (bytes?.length !== KEY_BYTES) refuse(`${name} is not ${KEY_BYTES} bytes in base64 or hex. ${advice}`);
  const isText = bytes.every((byte) => byte >= 0x20 && byte < 0x7f);
  if (isText || new Set(bytes).size < KEY_BYTES / 2) refuse(`${name} is not random, so it can be guessed. ${advice}`);
  return new Secret(bytes.toHex());
}

function refuse(message: string): never {
  throw new FlotillaError('INVALID_CONFIG', message);
}
