/**
 * The folder `authority`: the key that signs, and what `flotilla security issue` must know of the cluster. No broker gets it.
 * The key is written first and the record last, so a directory with the key and without the record is half made.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { Failure } from '../failures.ts';
import { decodeText } from '../files/text.ts';
import type { PlannedFile } from './files.ts';
import type { SecureCluster } from './secure-cluster.ts';

const KEY = join('authority', 'ca.key');
const CERTIFICATE = join('authority', 'ca.pem');
const RECORD = join('authority', 'cluster.json');
const FORMAT = 1;

/** `files`, between the authority's own. */
export function withAuthority(cluster: SecureCluster, files: readonly PlannedFile[]): PlannedFile[] {
  const { key, certificate } = cluster.authority;
  return [
    { path: KEY, text: key, isSecret: true },
    { path: CERTIFICATE, text: certificate, isSecret: false },
    ...files,
    recordFile(cluster),
  ];
}

export function recordFile({ authority: _, ...record }: SecureCluster): PlannedFile {
  return { path: RECORD, text: `${JSON.stringify({ format: FORMAT, ...record }, null, 2)}\n`, isSecret: true };
}

export function isComplete(directory: string): boolean {
  return existsSync(join(directory, RECORD));
}

/** Errors: {@link Failure} for a directory that a `security init` began and did not finish. */
export function refuseHalfMade(directory: string): void {
  if (isComplete(directory) || !existsSync(join(directory, KEY))) return;
  throw new Failure(
    `${directory} is half made: a flotilla security init did not finish, or still runs. Use none of its files. Remove them, and run it again.`,
  );
}

/** Errors: {@link Failure} if the directory has no complete authority, or a damaged one. */
export async function readCluster(directory: string): Promise<SecureCluster> {
  refuseHalfMade(directory);
  if (!isComplete(directory))
    throw new Failure(`There is no ${join(directory, RECORD)}. Name the directory that flotilla security init made.`);
  const read = async (path: string) => decodeText(await readFile(join(directory, path)), join(directory, path));
  const [key, certificate, text] = await Promise.all([read(KEY), read(CERTIFICATE), read(RECORD)]);
  try {
    if (!new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key)))
      throw new Error(`${KEY} is not the key of ${CERTIFICATE}`);
    return { ...parseRecord(text), authority: { key, certificate } };
  } catch (error) {
    throw new Failure(`The authority in ${directory} is damaged: ${messageOf(error)}. Restore that folder from a backup.`);
  }
}

function parseRecord(text: string): Omit<SecureCluster, 'authority'> {
  try {
    const { format, ...record } = JSON.parse(text);
    if (format === FORMAT) return record;
  } catch {
    // The parser's own message quotes the text, which holds secrets.
  }
  throw new Error(`${RECORD} is not as this release writes it`);
}
