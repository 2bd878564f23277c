/** Which quota counts for a caller, in Kafka's order (its documentation, "Quota Configuration"). */
import { entityKey, type Quota, type QuotaEntity, type QuotaKey } from './quota.ts';

export interface QuotaLimit {
  /** In the unit of its key. */
  readonly limit: number;
  /** All connections of this user, client id or address share the limit. It has no defaults: each who falls under one has a limit of their own. */
  readonly sharedBy: QuotaEntity;
}

type Quotas = ReadonlyMap<string, Quota>;

/** The most specific quota that sets `key`. Undefined: none does. */
export function clientLimit(quotas: Quotas, key: QuotaKey, user: string, clientId: string): QuotaLimit | undefined {
  const both = { user, clientId };
  return first(quotas, key, [
    [both, both],
    [{ user, clientId: null }, both],
    [{ user }, { user }],
    [{ user: null, clientId }, both],
    [{ user: null, clientId: null }, both],
    [{ user: null }, { user }],
    [{ clientId }, { clientId }],
    [{ clientId: null }, { clientId }],
  ]);
}

/** New connections a second from an address, as `plainAddress` writes it. Undefined: no limit. */
export function addressLimit(quotas: Quotas, ip: string): QuotaLimit | undefined {
  return first(quotas, 'connection_creation_rate', [
    [{ ip }, { ip }],
    [{ ip: null }, { ip }],
  ]);
}

function first(quotas: Quotas, key: QuotaKey, order: readonly (readonly [QuotaEntity, sharedBy: QuotaEntity])[]): QuotaLimit | undefined {
  for (const [entity, sharedBy] of order) {
    const limit = quotas.get(entityKey(entity))?.values[key];
    if (limit !== undefined) return { limit, sharedBy };
  }
  return undefined;
}
