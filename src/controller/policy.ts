/** Validates topic names, partition counts and replica counts, with Kafka's rules and error codes. */

import { FlotillaError } from '../base/errors.ts';
import { byMachine, type Location } from '../base/failure-domains.ts';
import type { MetadataImage } from '../metadata/image.ts';

/** The most partitions that one topic may have. */
export const MAX_PARTITIONS = 100_000;
/** The setting that limits the number of replicas on a broker. */
export const MAX_REPLICAS_KEY = 'flotilla.broker.replicas.max';
/** The maximum length of a topic name. This is Kafka's limit, which keeps its `name-partition` directory names within 255 bytes. */
export const MAX_TOPIC_NAME = 249;

/** The explanation for messages when there are enough brokers but too few machines. */
export const ONE_A_MACHINE = 'the brokers of a machine fail together, so they hold only one replica of a partition';

const legalName = /^[a-zA-Z0-9._-]+$/;

/** Throws INVALID_TOPIC_EXCEPTION unless Kafka would accept the name. */
export function checkTopicName(name: string): void {
  const refuse = (reason: string): never => {
    throw new FlotillaError('INVALID_TOPIC_EXCEPTION', `Topic name ${JSON.stringify(name.slice(0, MAX_TOPIC_NAME + 1))} ${reason}.`);
  };
  if (name.length === 0) refuse('is empty');
  if (name.length > MAX_TOPIC_NAME) refuse(`has ${name.length} characters, but at most ${MAX_TOPIC_NAME} are allowed`);
  if (name === '.' || name === '..') refuse("cannot be '.' or '..'");
  if (!legalName.test(name)) refuse("may contain only ASCII letters and digits, '.', '_' and '-'");
}

export function checkPartitions(partitions: number): void {
  if (Number.isInteger(partitions) && partitions >= 1 && partitions <= MAX_PARTITIONS) return;
  throw new FlotillaError('INVALID_PARTITIONS', `A topic must have 1 to ${MAX_PARTITIONS} partitions, not ${partitions}.`);
}

export function checkReplicas(replicas: number): void {
  if (Number.isInteger(replicas) && replicas >= 1) return;
  throw new FlotillaError('INVALID_REPLICATION_FACTOR', `The replication factor must be at least 1, not ${replicas}.`);
}

/** Throws INVALID_REPLICATION_FACTOR unless the live brokers have a machine for each replica. */
export function checkMachines(replicas: number, live: readonly Location[]): void {
  const machines = byMachine(live).length;
  if (replicas <= machines) return;
  const what = machines === live.length ? 'broker' : 'machine';
  const there = machines === 1 ? `there is 1 live ${what}` : `there are ${machines} live ${what}s`;
  const reason = what === 'broker' ? '' : ` (${ONE_A_MACHINE})`;
  throw new FlotillaError(
    'INVALID_REPLICATION_FACTOR',
    `A replication factor of ${replicas} needs ${replicas} live ${what}${replicas === 1 ? '' : 's'}, but ${there}${reason}.`,
  );
}

/** Throws INVALID_TOPIC_EXCEPTION if the name collides with an existing topic. See {@link collidingTopic}. */
export function refuseColliding(image: MetadataImage, name: string): void {
  const other = collidingTopic(image, name);
  if (other === undefined) return;
  throw new FlotillaError(
    'INVALID_TOPIC_EXCEPTION',
    `Topic '${name}' collides with existing topic '${other}': metrics would use the same name for both. Choose another name.`,
  );
}

/** Finds a topic whose name differs only in '.' versus '_'. Metric names replace '.' with '_', so such topics collide there. */
export function collidingTopic(image: MetadataImage, name: string): string | undefined {
  if (!/[._]/.test(name)) return undefined;
  const metric = name.replaceAll('.', '_');
  for (const other of image.topicIds.keys()) if (other !== name && other.replaceAll('.', '_') === metric) return other;
  return undefined;
}
