/** A worker calls the cluster with its own login, so it first asks the brokers whether the caller or the owner may do the same. */
import { FlotillaError } from '../base/errors.ts';
import { quoted, shellArgument } from '../base/format-value.ts';
import { isWorkersOwn } from '../base/internal-topics.ts';
import type { AclOperation, SchemaAdmin } from '../client/index.ts';
import { topicOfSubject } from '../schema/framing.ts';
import type { Access } from './compacted-log.ts';

/** A principal, and the address that it called from. */
export interface Caller {
  readonly principal: string;
  readonly host: string;
}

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
/** Stands for all rights. A listing then needs one question, and not one for each topic. */
const ALL = '*';
const keyOf = (operation: AclOperation, resourceType: Resource, name: string | undefined) => `${operation} ${resourceType} ${name}`;

export class Rights {
  readonly #access: Access;
  readonly #caller: Caller;
  /** When each right was last confirmed. */
  readonly #confirmedMs = new Map<string, number>();

  constructor(access: Access, caller: Caller) {
    this.#access = access;
    this.#caller = caller;
  }

  /** Whether the brokers have confirmed the right lately. False means only that they must be asked. */
  isConfirmed(operation: AclOperation, resourceType: Resource, name: string | undefined): boolean {
    const sinceMs = this.#access.environment.monotonicMs() - RIGHTS_MS;
    const isFresh = (right: string) => (this.#confirmedMs.get(right) ?? sinceMs) > sinceMs;
    return isFresh(ALL) || isFresh(keyOf(operation, resourceType, name));
  }

  async allows(operation: AclOperation, resourceType: Resource, name: string | undefined, signal: AbortSignal): Promise<boolean> {
    if (resourceType !== 'connector' && isWorkersOwn(name ?? '')) return false;
    const { client, environment } = this.#access;
    if (this.isConfirmed(operation, resourceType, name)) return true;
    const key = keyOf(operation, resourceType, name);
    const nowMs = environment.monotonicMs();
    const { allowed, reason } = await client.admin.acls.check({ ...this.#caller, operation, resourceType, resourceName: name }, { signal });
    if (this.#confirmedMs.size >= MAX_REMEMBERED) this.#confirmedMs.clear();
    if (allowed) this.#confirmedMs.set(reason === 'no-authorizer' || reason === 'super-user' ? ALL : key, nowMs);
    return allowed;
  }

  /** @throws FlotillaError TOPIC_, GROUP_, CLUSTER_ or CONNECTOR_AUTHORIZATION_FAILED, with the command that grants the right */
  async require(operation: AclOperation, resourceType: Resource, name: string | undefined, signal: AbortSignal): Promise<void> {
    if (await this.allows(operation, resourceType, name, signal)) return;
    const { principal } = this.#caller;
    const what = name === undefined ? resourceType : `${resourceType} ${quoted(name)}`;
    if (resourceType !== 'connector' && isWorkersOwn(name ?? ''))
      throw new FlotillaError(CODES[resourceType], `The ${what} belongs to the workers. No connector or query may use it.`);
    const resource = shellArgument(name === undefined ? resourceType : `${resourceType}:${name}`);
    const grant = `flotilla acl add ${shellArgument(principal)} ${operation} ${resource}`;
    throw new FlotillaError(
      CODES[resourceType],
      `${principal} needs the right ${operation} on the ${what}. To grant it, run \`${grant}\`.`,
    );
  }

  /** Returns the schema registry as the caller may use it. A subject has the rights of its topic. */
  registry(signal: AbortSignal): Pick<SchemaAdmin, 'register' | 'lookUp' | 'get' | 'byId'> {
    const { schemas } = this.#access.client.admin;
    const require = (operation: 'describe' | 'write', subject: string) => this.require(operation, 'topic', topicOfSubject(subject), signal);
    return {
      register: (subject, spec, options) => require('write', subject).then(() => schemas.register(subject, spec, { ...options, signal })),
      lookUp: (subject, spec, options) => require('describe', subject).then(() => schemas.lookUp(subject, spec, { ...options, signal })),
      get: (subject, options) => require('describe', subject).then(() => schemas.get(subject, { ...options, signal })),
      // As at a broker, any one subject of the schema is enough.
      byId: async (id, options) => {
        const schema = await schemas.byId(id, { ...options, signal });
        const subjects = await schemas.subjectsOf(id, { subject: options?.subject, signal });
        for (const subject of subjects) if (await this.allows('describe', 'topic', topicOfSubject(subject), signal)) return schema;
        const advice = 'Grant the right describe on the topic of one of its subjects.';
        throw new FlotillaError('TOPIC_AUTHORIZATION_FAILED', `${this.#caller.principal} may not read the schema ${id}. ${advice}`);
      },
    };
  }
}
