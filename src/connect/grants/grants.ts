/**
 * Checks whether a connector's owner may use the secrets, paths and cloud identities that the connector accesses, and stores which ones it
 * uses. It runs in the worker's main thread.
 */

import { type Caller, RIGHTS_MS, Rights } from '../../admin/rights.ts';
import { abortable, abortError } from '../../base/abort.ts';
import { FlotillaError } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import type { GrantList, ListedUse } from '../../contracts/connect-grants.ts';
import { ownerIn } from '../../contracts/stored-owner.ts';
import { isOutage } from '../api/errors.ts';
import type { RawConfig } from '../api/settings.ts';
import type { Definition } from '../cluster/definition.ts';
import type { Inspector } from '../task/inspector.ts';
import { fingerprintFor, heldSince, includes, type UseClaim, usesOf } from './claims.ts';
import { dropKept, keep } from './kept.ts';
import { hasOpenPlaceholders } from './open-placeholders.ts';
import { Policy, type PolicyDependencies } from './policy.ts';
import { CONFIRM_MS, grantCommand, keyOf, type Permit, placeholdersOf, type StoredUse, type StoredUses, type Use } from './use.ts';

/**
 * What is needed to check and record the secrets, paths and cloud identities that connectors use. `inspector` finds out which ones a stored
 * connector uses.
 */
export interface GrantsDependencies extends PolicyDependencies {
  readonly inspector: Inspector;
  /** Fires when the worker closes. */
  readonly closing: AbortSignal;
}

/** Checks the secrets, paths and cloud identities that one validation or preview accesses, and collects those that were permitted. */
export interface TrialPermit {
  readonly permit: Permit;
  /** Returns the permitted resources, to be stored in the connector's definition. Undefined if the cluster does not enforce grants. */
  stored(config: RawConfig, stamp: number): StoredUses | undefined;
}

/** How long all running connectors and tasks share one `Policy` object, which caches the brokers' answers about ACLs. */
const SHARED_MS = RIGHTS_MS - CONFIRM_MS;
/**
 * The maximum number of secrets, paths and cloud identities that are recorded for one connector. Without a limit, a symbolic link that
 * moves daily would add a path each day. Further resources are still checked, but not recorded as the connector's.
 */
const MAX_USES = 500;

/**
 * Decides, through a `Policy`, which secrets, paths and cloud identities connectors may use, and records the permitted ones in the
 * connectors' definitions.
 *
 * A definition without such a record is called unchecked: it was stored before grants applied. Such a connector is scanned for the
 * resources that it uses, and its owner keeps access to them (see kept.ts).
 */
export class Grants {
  readonly #parts: GrantsDependencies;
  #shared: { readonly policy: Policy; readonly atMs: number } | undefined;
  /**
   * The scans that find the resources used by connectors from before grants applied. They are keyed by revision and name, so that each runs
   * once.
   */
  readonly #scans = new Map<string, Promise<void>>();

  constructor(parts: GrantsDependencies) {
    this.#parts = parts;
  }

  /**
   * Starts checking the secrets, paths and cloud identities that one validation or preview accesses. `predecessor` is the previous owner
   * when a connector is handed over. Resources that the predecessor's connectors use count as the new owner's.
   * @throws FlotillaError OWNER_REMOVED
   */
  async trial(owner: Caller, signal: AbortSignal, predecessor = owner.principal): Promise<TrialPermit> {
    const policy = new Policy(this.#parts, signal);
    if (!(await policy.admit(owner))) return { permit: async () => {}, stored: () => undefined };
    await this.#sync(signal);
    await this.#scanAll(signal);
    const holders = [owner.principal, predecessor];
    const permitted = new Map<string, Use>();
    return {
      permit: async (uses) => {
        for (const use of await this.#named(uses)) {
          const { refusal } = await policy.decide(owner, use, holders);
          if (refusal !== undefined) throw refusal;
          if (!use.isIncidental && permitted.size < MAX_USES) permitted.set(keyOf(use), use);
        }
      },
      stored: (config, stamp) => ({
        fingerprint: fingerprintFor(owner.principal, config),
        all: Array.from(permitted.values(), (use) => toStoredUse(use, policy, holders, stamp)),
      }),
    };
  }

  /**
   * Returns the function that checks whether a stored connector may use a secret, a path or a cloud identity. That function waits while the
   * brokers do not answer, until the signal fires.
   */
  permitFor(connector: string, definition: Definition, signal: AbortSignal): Permit {
    const check = (policy: Policy, uses: readonly Use[]) => abortable(this.#check(policy, connector, definition, uses, signal), signal);
    const checkTwice = (uses: readonly Use[]) =>
      check(this.#sharedPolicy(), uses).catch(async (error: unknown) => {
        if (!(error instanceof FlotillaError && error.code === 'CONNECTOR_AUTHORIZATION_FAILED')) throw error;
        // Checks again without the cached answers, because the right may have been granted a moment ago.
        await this.#sync(signal);
        await check(new Policy(this.#parts, signal), uses);
      });
    return async (uses) => {
      for (; ; await pause(this.#parts.environment, SHARED_MS, signal, abortError)) {
        try {
          return await checkTwice(uses);
        } catch (error) {
          if (!isOutage(error)) throw error;
        }
      }
    };
  }

  /**
   * Records which resources the connectors from before grants use, so that their owners keep access. Call it before a connector is deleted.
   * Returns whether the cluster enforces grants.
   */
  async adopt(caller: Caller, signal: AbortSignal): Promise<boolean> {
    if (!(await new Rights(this.#parts, caller).hasGrants(signal))) return false;
    await this.#sync(signal);
    await this.#scanAll(signal);
    return true;
  }

  /**
   * Lists the secrets, paths and cloud identities that connectors use, and why each is allowed. The list shows every team's paths, so the
   * caller needs the right to change ACLs.
   */
  async list(caller: Caller, signal: AbortSignal): Promise<GrantList> {
    const { configs, statuses } = this.#parts;
    await new Rights(this.#parts, caller).require('alter', 'cluster', undefined, signal);
    const enforced = await this.adopt(caller, signal);
    const policy = new Policy(this.#parts, signal);
    const listed = async (claim: UseClaim): Promise<ListedUse> => {
      const { principal, connector, type, operation, name } = claim;
      const definition = configs.entries.get(connector);
      const owner = definition && ownerIn(definition);
      const { basis } = await policy.decide(owner?.principal === principal ? owner : { principal, host: caller.host }, claim);
      return { owner: principal, connector, type, operation, name, basis, command: grantCommand(principal, claim) };
    };
    const all = enforced ? [...policy.kept(), ...policy.claims()] : [];
    const byKey = new Map(all.map((claim) => [JSON.stringify([claim.principal, claim.connector, keyOf(claim)]), claim]));
    const uses = await Promise.all([...byKey].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, claim]) => listed(claim)));
    return { enforced, open_placeholders: hasOpenPlaceholders(statuses), uses };
  }

  /**
   * Revokes the access that owners have kept from before grants applied. The resources of such old connectors are first recorded in their
   * definitions, so that their paths stay closed to other owners.
   */
  async dropKept(caller: Caller, signal: AbortSignal): Promise<void> {
    const { configs, statuses } = this.#parts;
    await new Rights(this.#parts, caller).require('alter', 'cluster', undefined, signal);
    if (!(await this.adopt(caller, signal))) return;
    const claims = Map.groupBy(new Policy(this.#parts, signal).claims(), ({ connector }) => connector);
    for (const [name, { owner, config, revision }] of this.#unchecked()) {
      const all = (claims.get(name) ?? []).slice(0, MAX_USES).map(({ connector: _, principal: __, ...use }) => use);
      const uses = { fingerprint: fingerprintFor(owner.principal, config), all };
      await configs.update(name, (now) => (now?.revision === revision ? { ...now, uses } : now), signal);
    }
    await dropKept(statuses, signal);
  }

  async #check(policy: Policy, connector: string, definition: Definition, uses: readonly Use[], signal: AbortSignal): Promise<void> {
    const { configs, statuses } = this.#parts;
    const { revision } = definition;
    const owner = ownerIn(definition);
    if (!(await policy.admit(owner))) return;
    const isUnchecked = (now = configs.entries.get(connector)) => now?.revision === revision && usesOf(now) === undefined;
    for (const use of await this.#named(uses)) {
      const isKept = policy
        .kept()
        .some((each) => each.connector === connector && each.principal === owner.principal && includes(each, use));
      if (isUnchecked() && !use.isIncidental) {
        // This connector predates grants, so its owner keeps what it uses. Refresh the definition before recording that: an administrator
        // may just have revoked all kept access, which must not come back.
        if (!isKept) await configs.sync(signal);
        if (!isKept && isUnchecked()) await keep(statuses, connector, owner.principal, use, signal);
      } else if (use.type === 'path') await this.#scanAll(signal);
      const { refusal } = await policy.decide(owner, use);
      if (refusal !== undefined) throw refusal;
      if (!use.isIncidental) await this.#claim(policy, connector, definition, use, signal);
    }
  }

  /**
   * Records in the connector's definition that it uses a resource, unless that is already covered. A running task can access resources that
   * validation did not see, because a plugin's `validate` need not open its files.
   */
  async #claim(policy: Policy, connector: string, { owner, revision }: Definition, use: Use, signal: AbortSignal): Promise<void> {
    const { configs } = this.#parts;
    const add = (now: Definition | undefined, stamp: number) => {
      const uses = now?.revision === revision ? usesOf(now) : undefined;
      if (now === undefined || uses === undefined || uses.all.length >= MAX_USES || uses.all.some((each) => includes(each, use)))
        return now;
      return { ...now, uses: { ...uses, all: [...uses.all, toStoredUse(use, policy, [owner.principal], stamp)] } };
    };
    const current = configs.entries.get(connector);
    if (add(current, configs.version) !== current) await configs.update(connector, add, signal);
  }

  #unchecked(): [string, Definition][] {
    return [...this.#parts.configs.entries].filter(([, definition]) => usesOf(definition) === undefined);
  }

  async #scanAll(signal: AbortSignal): Promise<void> {
    const scans = this.#unchecked().map(([connector, definition]) => {
      const key = `${definition.revision} ${connector}`;
      const scan = this.#scans.getOrInsertComputed(key, () => this.#scan(connector, definition));
      return scan.catch((error: unknown) => {
        this.#scans.delete(key);
        throw error;
      });
    });
    await abortable(Promise.all(scans), signal);
  }

  /**
   * For a connector from before grants applied, runs its `validate` to find the resources that it uses, and records that its owner keeps
   * access to them. This is needed because a stopped connector has no task that would reveal them.
   */
  async #scan(connector: string, { config, owner }: Definition): Promise<void> {
    const { inspector, configs, statuses, closing, log } = this.#parts;
    const found = await inspector.uses(config, closing).catch((error: unknown) => {
      // A failed scan is only logged, so that one broken plugin does not block the connectors of all teams.
      if (!closing.aborted) log.warn('connect.uses-unknown', { connector, error });
      return [];
    });
    const uses = (await this.#named([...placeholdersOf(config), ...found])).filter((use) => !use.isIncidental);
    const now = configs.entries.get(connector);
    if (now === undefined || usesOf(now) !== undefined) return;
    for (const use of uses) await keep(statuses, connector, owner.principal, use, closing);
  }

  #named(uses: readonly Use[]): Promise<Use[]> {
    return Promise.all(uses.map((use) => this.#parts.names.ofUse(use)));
  }

  #sharedPolicy(): Policy {
    const atMs = this.#parts.environment.monotonicMs();
    if (this.#shared === undefined || atMs - this.#shared.atMs >= SHARED_MS)
      this.#shared = { policy: new Policy(this.#parts, this.#parts.closing), atMs };
    return this.#shared.policy;
  }

  async #sync(signal: AbortSignal): Promise<void> {
    await Promise.all([this.#parts.configs.sync(signal), this.#parts.statuses.sync(signal)]);
  }
}

function toStoredUse(use: Use, policy: Policy, holders: readonly string[], stamp: number): StoredUse {
  return { ...use, since: Math.min(stamp, heldSince(policy.claims(), holders, use)) };
}
