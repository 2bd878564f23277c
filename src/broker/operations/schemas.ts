/** Schema registry operations for a caller. Kafka's ACLs have no subjects, so a subject uses the ACLs of its topic. */

import type {
  FoundSchema,
  RegistryAccess,
  RegistryRequest,
  RegistryResponse,
  SchemaRegistry,
  SubjectPermission,
} from '../../registry/types.ts';
import type { SchemaName } from '../../schema/framing.ts';
import { topicOfSubject } from '../../schema/framing.ts';
import type { Action } from '../access/authorization/actions.ts';
import type { Caller } from '../access/caller.ts';
import { type Call, withCallTimeout } from './call.ts';
import type { BrokerContext } from './context.ts';

const ofSubjects: Readonly<Record<SubjectPermission, Action>> = {
  read: 'read-schemas',
  register: 'register-schema',
  alter: 'alter-subject',
};

export class SchemaOperations {
  readonly #context: BrokerContext;
  readonly #registry: () => Promise<SchemaRegistry>;

  /** `registry` rejects with UNSUPPORTED_VERSION while it is off. */
  constructor(context: BrokerContext, registry: () => Promise<SchemaRegistry>) {
    this.#context = context;
    this.#registry = registry;
  }

  /** Serves one request of Confluent's registry API. @throws UNSUPPORTED_VERSION, REQUEST_TIMED_OUT, ABORTED. */
  async call(request: RegistryRequest, call: Call): Promise<RegistryResponse> {
    const registry = await this.#registry();
    const access = this.#accessOf(call.caller);
    // Skip the timeout if the caller set none. The registry bounds its own waits, and a timer would cost more than a lookup.
    if (call.timeoutMs === 0 && call.signal !== undefined) return registry.handle(request, access, call.signal);
    return withCallTimeout(this.#context, call, 'asking the schema registry', ({ signal }) => registry.handle(request, access, signal));
  }

  /**
   * Returns the schema that a record of `subject` refers to. Undefined if it does not exist, or if the caller may not read any subject that
   * has it.
   * @throws The errors of {@link call}, INVALID_SCHEMA.
   */
  async find(name: SchemaName, subject: string, call: Call): Promise<FoundSchema | undefined> {
    const registry = await this.#registry();
    const found = await withCallTimeout(this.#context, call, 'asking the schema registry', ({ signal }) =>
      registry.find(name, subject, { signal }),
    );
    if (found === undefined || !this.#context.authorizer.isEnforced) return found;
    const access = this.#accessOf(call.caller);
    const versions = found.versions.filter((version) => access.allows('read', version.subject));
    const shown = {
      id: found.id,
      isLarge: found.isLarge,
      numbered: found.numbered,
      versions,
      get parsed() {
        return found.parsed;
      },
    };
    if (versions.length > 0) return shown;
    // No live version is readable, so ask the registry. Records outlive their subject, and it knows who may read a soft-deleted version.
    const url = 'id' in name ? `/schemas/ids/${name.id}?subject=${encodeURIComponent(subject)}` : `/schemas/guids/${name.guid}`;
    const { status } = await this.call({ method: 'GET', url, body: '', acceptsUnknownProperties: false }, call);
    return status === 200 ? shown : undefined;
  }

  /** Maps the registry's permissions to the caller's ACLs. Every caller may read the global settings, because serializers do that. */
  #accessOf(caller: Caller): RegistryAccess {
    const { authorizer } = this.#context;
    return {
      allows(right, subject) {
        if (subject === undefined) return right === 'read' || authorizer.allows(caller, 'alter-registry');
        return authorizer.allows(caller, ofSubjects[right], topicOfSubject(subject));
      },
      forbids: (subject) => authorizer.forbids(caller, 'read-schemas', topicOfSubject(subject)),
      refusal(right, subject) {
        if (subject === undefined) return right === 'read' ? undefined : authorizer.refusal(caller, 'alter-registry');
        return authorizer.refusal(caller, ofSubjects[right], topicOfSubject(subject));
      },
    };
  }
}
