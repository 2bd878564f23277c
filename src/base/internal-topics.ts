/** Topics of the system's own: people neither produce to them nor see them in ordinary lists. */

/** Their names begin so, as Kafka's do. */
export const INTERNAL_PREFIX = '__';

/** Its partitions' logs are those of the group coordinators (src/coordinator/group), not of records. */
export const OFFSETS_TOPIC = '__consumer_offsets';

/** Its partitions' logs are those of the transaction coordinators (src/coordinator/transaction). */
export const TRANSACTIONS_TOPIC = '__transaction_state';

/** The schema registry's log. It is an ordinary topic, as on Kafka. */
export const SCHEMAS_TOPIC = '_schemas';

/** A legal name that no topic should have: clients ask for it to learn of the brokers alone. */
export const NO_TOPIC = '__none';

/** Names that the system keeps for itself, here or in Kafka: nobody's use of one makes a topic. */
const RESERVED: ReadonlySet<string> = new Set([OFFSETS_TOPIC, TRANSACTIONS_TOPIC, '__share_group_state', '__cluster_metadata']);

export function isReserved(topic: string): boolean {
  return RESERVED.has(topic);
}

export function isInternal(topic: string): boolean {
  return topic.startsWith(INTERNAL_PREFIX);
}
