import { create } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
import {
  AlterQuotasRequestSchema,
  ListQuotasRequestSchema,
  Security,
  type QuotaEntity as WireEntity,
} from '../../gen/flotilla/v1/security_pb.ts';
import { entityKey, type Quota, type QuotaEntity, type QuotaKey, quotaKeys } from '../../security/quota.ts';
import { type CallOptions, callAny, callReads } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { invalidOption, listOf, looseOneOf, nonEmptyText, type OptionReader, type OptionReaders, objectLike } from '../options/values.ts';
import { ChangeQueue } from './changes.ts';
import { readCall, readStrictly } from './input.ts';
import { changeEverywhere } from './security-changes.ts';

export interface QuotaChange {
  /** The two byte rates are in bytes per second. Each broker enforces a quota separately. */
  readonly set?: Quota['values'] | undefined;
  readonly remove?: readonly QuotaKey[] | undefined;
}

const parts = ['user', 'clientId', 'ip'] as const;
const quotaKey = looseOneOf(quotaKeys);

const values: OptionReader<Quota['values']> = (value, name) => {
  const entries = Object.entries(objectLike(value, name, '{ producer_byte_rate: 1_000_000 }')).map(([key, limit]) => {
    if (typeof limit !== 'number' || !(limit > 0 && Number.isFinite(limit)))
      throw invalidOption(`${name}.${key}`, 'a number above 0', limit);
    return [quotaKey(key, `A key of ${name}`), limit];
  });
  return Object.fromEntries(entries);
};

const changeReads: OptionReaders<QuotaChange> = { set: values, remove: listOf(quotaKey, 'keys') };

/**
 * Manages the quotas of users, client ids and addresses. Each call takes `signal` and `timeoutMs`, and throws CLUSTER_AUTHORIZATION_FAILED
 * if the caller lacks permission.
 */
export class QuotaAdmin {
  readonly #cluster: Cluster;
  readonly #changes: ChangeQueue;

  /** @internal use `client.admin.quotas` */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#changes = new ChangeQueue(cluster);
  }

  /** Lists all quotas. */
  async list(options?: CallOptions): Promise<Quota[]> {
    const call = readCall(this.#cluster.observer, 'quotas.list', options, callReads);
    const request = () => create(ListQuotasRequestSchema);
    const { quotas } = await callAny(this.#cluster, Security.method.listQuotas, request, ({ error }) => error, call);
    return quotas.map((quota) => ({ entity: entityOf(quota.entity), values: { ...quota.values } }));
  }

  /**
   * Sets and removes the quotas of one entity atomically. A name of `null` means the default for all entities that have no quota of their
   * own.
   *
   * ```ts
   * await admin.quotas.alter({ user: 'alice' }, { set: { producer_byte_rate: 10_000_000 } });
   * ```
   * @throws INVALID_REQUEST
   */
  async alter(whose: QuotaEntity, change: QuotaChange, options?: CallOptions): Promise<void> {
    const named = normalizeQuotaEntity(whose);
    const { set = {}, remove = [] } = readStrictly<QuotaChange>('change', change, changeReads);
    if (Object.keys(set).length + remove.length === 0) throw invalidOption('change', 'an object with set or remove', change);
    const entity = Object.fromEntries(Object.entries(named).map(([part, name]) => [part, name === null ? {} : { name }]));
    const request = (timeoutMs: number) => create(AlterQuotasRequestSchema, { changes: [{ entity, set, remove: [...remove] }], timeoutMs });
    await this.#changes.make(
      `quotas of ${entityKey(named)}`,
      readCall(this.#cluster.observer, 'quotas.alter', options, callReads),
      (left) => changeEverywhere(this.#cluster, Security.method.alterQuotas, request, ({ error }) => error, left),
    );
  }
}

/**
 * Returns an entity as `quotas.list` would show it, such as `{ user: 'alice' }` for `{ user: 'User:alice' }`.
 * @throws FlotillaError INVALID_REQUEST
 */
export function normalizeQuotaEntity(value: QuotaEntity): QuotaEntity {
  const named = readStrictly<QuotaEntity>('entity', value, { user: nonEmptyText, clientId: nonEmptyText, ip: nonEmptyText });
  const defaults = parts.filter((part) => Object(value)[part] === null).map((part) => [part, null]);
  const entity: QuotaEntity = { ...named, ...Object.fromEntries(defaults) };
  const count = Object.keys(entity).length;
  if (count === 0 || ('ip' in entity && count > 1)) {
    throw new FlotillaError('INVALID_REQUEST', 'entity must be { user }, { clientId }, { user, clientId } or { ip }.');
  }
  // Brokers look up quotas by the bare name, so a quota for `User:alice` would match nobody.
  return typeof entity.user === 'string' ? { ...entity, user: entity.user.replace(/^User:(?=.)/, '') } : entity;
}

function entityOf(wire: WireEntity | undefined): QuotaEntity {
  return Object.fromEntries(parts.flatMap((part) => (wire?.[part] === undefined ? [] : [[part, wire[part].name ?? null]])));
}
