/** Quotas, as Kafka has them (KIP-13, KIP-55, KIP-124, KIP-546, KIP-599, KIP-612). Each counts on every broker by itself. */

/**
 * - `producer_byte_rate`, `consumer_byte_rate`: bytes a second.
 * - `request_percentage`: percent of the broker's thread.
 * - `controller_mutation_rate`: partitions created or deleted a second.
 * - `connection_creation_rate`: new connections a second. It is the only quota of an address.
 */
export const quotaKeys = [
  'producer_byte_rate',
  'consumer_byte_rate',
  'request_percentage',
  'controller_mutation_rate',
  'connection_creation_rate',
] as const;
export type QuotaKey = (typeof quotaKeys)[number];

/** Whom a quota is for: a user, a client id, both, or an address. `null` is the default for all who have no quota of their own. */
export interface QuotaEntity {
  /** The name of the principal, without `User:`. */
  readonly user?: string | null | undefined;
  readonly clientId?: string | null | undefined;
  readonly ip?: string | null | undefined;
}

export interface Quota {
  readonly entity: QuotaEntity;
  /** Never empty. */
  readonly values: Readonly<Partial<Record<QuotaKey, number>>>;
}

/** Equal entities, and only those, have equal keys. */
export function entityKey({ user, clientId, ip }: QuotaEntity): string {
  return JSON.stringify({ user, clientId, ip });
}
