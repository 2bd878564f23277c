/**
 * The audit log: who did what to which resource, and whether it was allowed. It gets at most `flotilla.audit.events.per.second` lines. Allowed routine and
 * refusals may take a third of them each, so that neither can crowd out administrative changes.
 */
import type { AuditOutput, Environment, LogFields, Logger, Timer } from '../../../base/environment.ts';
import type { AccessDecision, Acl } from '../../../security/acl.ts';
import { BROKER } from '../../../security/principal.ts';
import type { BrokerConfig } from '../../config/config.ts';
import { isSecured } from '../../config/security.ts';
import type { Caller } from '../caller.ts';
import { type Action, actions } from './actions.ts';
import { type AuditEvent, Repeats } from './audit-repeats.ts';

export interface AuditOptions {
  readonly config: Pick<BrokerConfig, 'security' | 'nodeId'>;
  readonly environment: Pick<Environment, 'after' | 'monotonicMs' | 'wallMs'>;
  readonly log: Logger;
  /** Default: `log`. */
  readonly auditOutput?: AuditOutput | undefined;
}

export interface AuditedLogin {
  /** Who it proved to be; of a failed login, who it claimed to be. Undefined: it named nobody. */
  readonly principal: string | undefined;
  readonly host: string;
  readonly listener: string;
  /** `SCRAM-SHA-512`, `certificate`. */
  readonly mechanism: string;
  readonly allowed: boolean;
  /** Why it failed, for the operator. Never a secret. */
  readonly reason?: string | undefined;
}

export type LoginFate = 'renewed' | 'expired';

/** Characters of a text in a line. */
export const MAX_TEXT = 256;

/** Administrative changes that may wait for their lines. */
export const MAX_WAITING_CHANGES = 20_000;

type Kind = 'routine' | 'refusal';

export class Audit {
  readonly #options: AuditOptions;
  readonly #output: AuditOutput;
  readonly #repeats: Readonly<Record<Kind, Repeats>> = { routine: new Repeats(), refusal: new Repeats() };
  readonly #changes: AuditEvent[] = [];
  readonly #ruleIds = new WeakMap<Acl, number>();
  #rules = 0;
  #config: () => AuditOptions['config'];
  #isOpen: boolean;
  /** Lines of the present second, which {@link #timer} ends. */
  #lines = { all: 0, routine: 0, refusal: 0 };
  #timer: Timer | undefined;
  #leftOut = 0;
  #toldLeftOut = 0;

  constructor(options: AuditOptions) {
    const { config, log, auditOutput } = options;
    this.#options = options;
    this.#config = () => config;
    this.#isOpen = isSecured(config.security);
    this.#output = auditOutput ?? intoLog(log);
  }

  /** Events that no line tells of, since the start. */
  get leftOut(): number {
    return this.#leftOut;
  }

  /** From now on the rate is read there at each use: it may change while the broker runs. */
  follow(config: () => AuditOptions['config']): void {
    this.#config = config;
  }

  /** A right was asked for. `Rights` calls this. */
  access(caller: Caller, action: Action, name: string, { allowed, reason, acl }: AccessDecision): void {
    if (this.#perSecond === 0) return;
    const { operation, resourceType, isChange = false } = actions[action];
    const describe = () => ({
      event: 'audit.access',
      fields: bounded({ ...who(caller), action, operation, resourceType, resourceName: name, allowed, reason, acl }),
    });
    if (allowed && isChange) {
      this.#queue(describe());
      return;
    }
    const { principal, host, listener, clientId } = caller;
    const key = `${action} ${acl === undefined ? reason : this.#idOf(acl)} ${listener} ${host} ${name.length} ${clientId.length} ${cut(name)}${cut(clientId)}${cut(principal)}`;
    this.#count(allowed ? 'routine' : 'refusal', key, describe);
  }

  /** Somebody logged in, or failed to. */
  login({ principal, host, listener, mechanism, allowed, reason }: AuditedLogin): void {
    if (this.#perSecond === 0) return;
    const fields = bounded({ principal, host, listener, mechanism, allowed, reason });
    this.#count(allowed ? 'routine' : 'refusal', JSON.stringify(fields), () => ({ event: 'audit.login', fields }));
  }

  /** The login of an open connection or stream was renewed, or it expired and ended that connection or stream. */
  loginFate(fate: LoginFate, { principal, host, listener, mechanism }: Omit<AuditedLogin, 'allowed' | 'reason'>): void {
    if (this.#perSecond === 0) return;
    const fields = bounded({ principal, host, listener, mechanism });
    const describe = () => ({ event: `audit.login-${fate}`, fields });
    this.#count(fate === 'renewed' ? 'routine' : 'refusal', `${fate} ${JSON.stringify(fields)}`, describe);
  }

  /**
   * A user, an ACL, a quota or a token has changed: call it once for each, after the change. `change` says how (`acl-created`), and `details` what, as plain data
   * without a secret. What a broker passes on was told where the client asked, and is not told again.
   */
  changed(caller: Caller, change: string, details: LogFields): void {
    if (this.#perSecond === 0 || caller.principal === BROKER) return;
    this.#queue({ event: 'audit.change', fields: bounded({ ...who(caller), change, details }) });
  }

  /** Writes all that waits, whatever the rate, and closes the output. */
  async stop(): Promise<void> {
    if (this.#isOpen) {
      for (const change of this.#changes.splice(0)) this.#write(change, 1);
      for (const [event, count] of [...this.#repeats.refusal.drain(), ...this.#repeats.routine.drain()]) this.#write(event, count);
      this.#tellLeftOut();
    }
    this.#isOpen = false;
    this.#timer?.cancel();
    await this.#output.close();
  }

  get #perSecond(): number {
    return this.#isOpen ? this.#config().security.audit.eventsPerSecond : 0;
  }

  #idOf(acl: Acl): number {
    const id = this.#ruleIds.get(acl) ?? ++this.#rules;
    if (id === this.#rules) this.#ruleIds.set(acl, id);
    return id;
  }

  #count(kind: Kind, key: string, describe: () => AuditEvent): void {
    const repeats = this.#repeats[kind];
    if (repeats.repeat(key)) return;
    const nowMs = this.#options.environment.monotonicMs();
    if (!repeats.add(key, describe(), nowMs, (event, count) => this.#tell(kind, event, count))) this.#leftOut++;
    this.#keepTime();
  }

  #queue({ event, fields }: AuditEvent): void {
    // Its line may come later than it happened.
    const at = new Date(this.#options.environment.wallMs()).toISOString();
    if (this.#changes.length < MAX_WAITING_CHANGES) this.#changes.push({ event, fields: { at, ...fields } });
    else this.#leftOut++;
    this.#tellChanges();
    this.#keepTime();
  }

  #tellChanges(): void {
    for (const change of this.#changes.splice(0, Math.max(0, this.#perSecond - this.#lines.all))) this.#write(change, 1);
  }

  #tell(kind: Kind, event: AuditEvent, count: number): boolean {
    const most = this.#perSecond;
    if (this.#lines.all >= most || this.#lines[kind] >= Math.max(1, Math.floor(most / 3))) return false;
    this.#lines[kind]++;
    this.#write(event, count);
    return true;
  }

  #write({ event, fields }: AuditEvent, count: number): void {
    this.#lines.all++;
    this.#output.write(event, { brokerId: this.#options.config.nodeId, ...fields, count }, () => {
      if (event === 'audit.left-out') this.#toldLeftOut -= count;
      else this.#leftOut += count;
      this.#keepTime();
    });
  }

  #tellLeftOut(): void {
    const count = this.#leftOut - this.#toldLeftOut;
    this.#toldLeftOut = this.#leftOut;
    if (count > 0) this.#write({ event: 'audit.left-out', fields: {} }, count);
  }

  #keepTime(): void {
    if (this.#isOpen) this.#timer ??= this.#options.environment.after(1000, () => this.#nextSecond());
  }

  #nextSecond(): void {
    this.#timer = undefined;
    this.#lines = { all: 0, routine: 0, refusal: 0 };
    if (this.#perSecond === 0) return;
    const nowMs = this.#options.environment.monotonicMs();
    // With one line a second, a change comes before the count of what was left out.
    if (this.#perSecond > 1 || this.#changes.length === 0) this.#tellLeftOut();
    this.#tellChanges();
    for (const kind of ['refusal', 'routine'] as const)
      this.#repeats[kind].tellDue(nowMs, (event, count) => this.#tell(kind, event, count));
    if (this.#lines.all > 0 || !this.#repeats.routine.isEmpty || !this.#repeats.refusal.isEmpty) this.#keepTime();
  }
}

/** Lines go to a log, at level info and marked `audit`. */
export function intoLog(log: Logger): AuditOutput {
  return { write: (event, fields) => log.info(event, { audit: true, ...fields }), close: async () => {} };
}

function who({ principal, host, clientId, listener }: Caller): LogFields {
  return { principal, host, clientId, listener };
}

/** A copy in which every text is cut, and nothing is undefined. */
function bounded(fields: LogFields): LogFields {
  return JSON.parse(JSON.stringify(fields, (_, value: unknown) => (typeof value === 'string' ? cut(value) : value))) as LogFields;
}

function cut(text: string): string {
  return text.length <= MAX_TEXT ? text : `${text.slice(0, MAX_TEXT)}…`;
}
