/** Calls a registry as HTTP would, and the schemas that the tests share. */
import { createHash } from 'node:crypto';
import { silentLogger } from '../../src/base/environment.ts';
import { FlotillaError } from '../../src/base/errors.ts';
import { nodeEnvironment } from '../../src/platform/environment.ts';
import { Registry, type RegistryOptions } from '../../src/registry/registry.ts';
import type { RegistryAccess, SchemaIdStore, SchemaLog, SubjectPermission } from '../../src/registry/types.ts';
import { MemoryLog } from './memory-log.ts';

export const md5 = (bytes: Uint8Array | string) => createHash('md5').update(bytes).digest();
export const never = new AbortController().signal;

/** `audited` collects the decisions. */
export function accessOf(
  allows: (right: SubjectPermission, subject: string | undefined) => boolean,
  audited: string[] = [],
): RegistryAccess {
  return {
    allows,
    forbids: () => false,
    refusal(right, subject) {
      audited.push(`${allows(right, subject) ? 'allowed' : 'denied'} ${right} ${subject}`);
      return allows(right, subject) ? undefined : new FlotillaError('TOPIC_AUTHORIZATION_FAILED', `no right on ${subject}`);
    },
  };
}

/** A mock that remembers no id. */
const noLedger: SchemaIdStore = { last: () => 0, keep: async () => {} };

export class Caller {
  readonly registry: Registry;
  access: RegistryAccess = { allows: () => true, forbids: () => false, refusal: () => undefined };
  acceptsUnknownProperties = false;

  constructor(log: SchemaLog = new MemoryLog(), options: Partial<RegistryOptions> = {}) {
    this.registry = new Registry({
      log,
      ids: noLedger,
      environment: nodeEnvironment,
      logger: silentLogger,
      clusterId: 'cluster-1',
      md5,
      ...options,
    });
  }

  /** `line`: such as `GET /subjects`. A body that is not a string becomes JSON. */
  send(line: string, body: unknown = '', signal = never) {
    const [method = '', url = ''] = line.split(' ');
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    return this.registry.handle({ method, url, body: text, acceptsUnknownProperties: this.acceptsUnknownProperties }, this.access, signal);
  }

  /** The body of an answer that must be a success. */
  async ok(line: string, body?: unknown) {
    const answer = await this.send(line, body);
    if (answer.status !== 200) throw new Error(`${line}: ${answer.body}`);
    return JSON.parse(answer.body);
  }

  /** The body of an answer that must be a refusal. */
  async refused(line: string, body?: unknown) {
    const answer = await this.send(line, body);
    const refusal = JSON.parse(answer.body);
    if (!String(refusal?.error_code).startsWith(String(answer.status))) throw new Error(`${line}: ${answer.status} ${answer.body}`);
    return refusal;
  }

  async code(line: string, body?: unknown): Promise<number> {
    return (await this.refused(line, body)).error_code;
  }

  /** Returns the schema's id. */
  async register(subject: string, body: object, query = ''): Promise<number> {
    return (await this.ok(`POST /subjects/${encodeURIComponent(subject)}/versions${query}`, body)).id;
  }
}

/** An Avro record of ints. A field whose name ends with `?` has a default. */
export function order(...fields: string[]): { schema: string } {
  const fieldOf = (name: string) => (name.endsWith('?') ? { name: name.slice(0, -1), type: 'int', default: 0 } : { name, type: 'int' });
  return { schema: JSON.stringify({ type: 'record', name: 'Order', fields: fields.map(fieldOf) }) };
}

/** An Avro record with a field of the type `type`, which is a version of `subject`. */
export function holder(name: string, type: string, subject: string, version = 1) {
  const schema = JSON.stringify({ type: 'record', name, fields: [{ name: 'held', type }] });
  return { schema, references: [{ name: type, subject, version }] };
}
