/** A worker calls the cluster with its own login, so it first asks the brokers whether the caller or the owner may do the same. */
import { FlotillaError } from '../../base/errors.ts';
import { quoted, shellArgument } from '../../base/format-value.ts';
import type { AclOperation } from '../../client/index.ts';
import type { Access } from './compacted-log.ts';
import type { Caller } from './definition.ts';
import { isWorkersOwn } from './names.ts';

const CODES = {
  topic: 'TOPIC_AUTHORIZATION_FAILED',
  group: 'GROUP_AUTHORIZATION_FAILED',
  cluster: 'CLUSTER_AUTHORIZATION_FAILED',
  connector: 'CONNECTOR_AUTHORIZATION_FAILED',
} as const;
export type Resource = keyof typeof CODES;

/** A revoked right takes effect after at most this long. */
export const RIGHTS_MS = 5_000;
const MAX_REMEMBERED = 100_000;

export class Rights {
  readonly #access: Access;
  readonly #caller: Caller;
  /** When each right was last confirmed. */
  readonly #confirmedMs = new Map<string, number>();

  constructor(access: Access, caller: Caller) {
    this.#access = access;
    this.#caller = caller;
  }

  async allows(operation: AclOperation, resourceType: Resource, name: string | undefined, signal: AbortSignal): Promise<boolean> {
    if (resourceType !== 'connector' && isWorkersOwn(name ?? '')) return false;
    const { client, environment } = this.#access;
    const key = `${operation} ${resourceType} ${name}`;
    const nowMs = environment.monotonicMs();
    if (nowMs - (this.#confirmedMs.get(key) ?? Number.NEGATIVE_INFINITY) < RIGHTS_MS) return true;
    const { allowed } = await client.admin.acls.check({ ...this.#caller, operation, resourceType, resourceName: name }, { signal });
    if (this.#confirmedMs.size >= MAX_REMEMBERED) this.#confirmedMs.clear();
    if (allowed) this.#confirmedMs.set(key, nowMs);
    return allowed;
  }

  /** @throws FlotillaError TOPIC_, GROUP_, CLUSTER_ or CONNECTOR_AUTHORIZATION_FAILED, with the command that grants the right */
  async require(operation: AclOperation, resourceType: Resource, name: string | undefined, signal: AbortSignal): Promise<void> {
    if (await this.allows(operation, resourceType, name, signal)) return;
    const { principal } = this.#caller;
    const what = name === undefined ? resourceType : `${resourceType} ${quoted(name)}`;
    if (resourceType !== 'connector' && isWorkersOwn(name ?? ''))
      throw new FlotillaError(CODES[resourceType], `The ${what} belongs to the workers. No connector may use it.`);
    const resource = shellArgument(name === undefined ? resourceType : `${resourceType}:${name}`);
    const grant = `flotilla acl add ${shellArgument(principal)} ${operation} ${resource}`;
    throw new FlotillaError(
      CODES[resourceType],
      `${principal} needs the right ${operation} on the ${what}. To grant it, run \`${grant}\`.`,
    );
  }
}
