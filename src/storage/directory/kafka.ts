/** Detects the data directory of a Kafka broker, so that no cluster is created among Kafka's files. */
import type { Disk } from '../../base/environment.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import { IDENTITY_FILES } from './identity.ts';

/** Kafka writes the first two into a directory when it formats it, and the others when a broker first starts. */
const OWN_FILES = [
  'meta.properties',
  'bootstrap.checkpoint',
  'recovery-point-offset-checkpoint',
  'log-start-offset-checkpoint',
  'replication-offset-checkpoint',
  'cleaner-offset-checkpoint',
];
/** The name of a partition's directory. Even a single one that was copied here counts. */
const PARTITION = /^.+-\d+$/;
const SEGMENT = /^\d{20}\.log$/;

/**
 * Call this before anything is written to the directory, even its lock. A Flotilla directory always passes, whatever else it contains.
 * @throws DATA_DIRECTORY if the directory holds the data of a Kafka broker, or cannot be read.
 */
export async function rejectKafkaDirectory(disk: Disk, path: string): Promise<void> {
  const names = await list(disk, path);
  if (names.some((name) => IDENTITY_FILES.includes(name))) return;
  const found = OWN_FILES.find((name) => names.includes(name)) ?? (await findPartition(disk, path, names));
  if (found === undefined) return;
  throw new FlotillaError(
    'DATA_DIRECTORY',
    `${path} holds the data of a Kafka broker (${found}). Set log.dirs to an empty or new directory.`,
  );
}

async function findPartition(disk: Disk, path: string, names: readonly string[]): Promise<string | undefined> {
  for (const name of names) {
    if (PARTITION.test(name) && (await list(disk, `${path}/${name}`)).some((file) => SEGMENT.test(file))) return name;
  }
  return undefined;
}

async function list(disk: Disk, path: string): Promise<string[]> {
  try {
    return await disk.list(path);
  } catch (error) {
    throw new FlotillaError('DATA_DIRECTORY', `Cannot read ${path}: ${sentenceOf(error)} Give this user read access to it.`, {
      cause: error,
    });
  }
}
