/**
 * The operations on connectors, independent of the protocol. Any worker can answer them, once it has read the workers' internal topics to
 * their end.
 */

import type { Access } from '../../admin/compacted-log.ts';
import { type Right, Rights, refuseHandover, resolveOwner } from '../../admin/rights.ts';
import { FlotillaError } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import { nearest } from '../../base/nearest.ts';
import { RELEASE } from '../../base/release.ts';
import { HIDDEN } from '../../base/secret.ts';
import type { AclOperation } from '../../client/index.ts';
import type { GrantList } from '../../contracts/connect-grants.ts';
import { stop } from '../../contracts/connect-state.ts';
import type { Problem, RawConfig } from '../api/settings.ts';
import { claimProblems } from '../config/claims.ts';
import { nameProblem } from '../config/common.ts';
import { invalidConfig } from '../config/resolve.ts';
import { masked } from '../config/secrets.ts';
import type { Grants } from '../grants/grants.ts';
import type { Inspector, Validation } from '../task/inspector.ts';
import type { Preview, PreviewRequest } from '../task/preview.ts';
import type { ConfigLog } from './config-log.ts';
import { type Caller, type Definition, type TargetState, withdrawn } from './definition.ts';
import { alterOffsets, fetchOffsets, type OffsetChange } from './offset-changes.ts';
import { recordOrphanedOffsets, requireOrphanedOffsetsAccess } from './orphaned-offsets.ts';
import { type ResyncReply, type ResyncRequest, refreshStaleSummary, removalsOfStale, resyncSignalOf } from './resyncs.ts';
import { plainKeysOf, seesSettings, shownTo, type Viewer, withoutValues } from './sight.ts';
import { type SignalRequest, sendSignal, waitingSignals } from './signals.ts';
import type { StatusLog } from './status-log.ts';
import { type TypedConfig, topicWarnings } from './topic-warnings.ts';
import { type RunVerification, Verifications, type VerifyOptions } from './verifications.ts';
import { type ConnectorView, viewOf } from './view.ts';

export interface Call {
  readonly caller: Caller;
  /** Ends the call. It must abort eventually, because a call otherwise waits for as long as the cluster is down. */
  readonly signal: AbortSignal;
}

/**
 * What the operations on connectors need: a cluster client, the topics of definitions and statuses, the validator of configurations
 * (`inspector`), and the checks of access to secrets, paths and cloud identities (`grants`).
 */
export interface ConnectorsDependencies extends Access {
  readonly workerId: string;
  readonly configs: ConfigLog;
  readonly statuses: StatusLog;
  readonly inspector: Inspector;
  readonly grants: Grants;
}

/** The size limit of a configuration: half of the default `max.message.bytes`. The same record also stores the tasks' configurations. */
export const MAX_CONFIG_BYTES = 512 << 10;
export const MAX_CONFIG_KEYS = 5_000;

/** The operations on connectors. Each may throw CONNECTOR_AUTHORIZATION_FAILED, ABORTED, or RESOURCE_NOT_FOUND for a missing connector. */
export class Connectors {
  readonly #parts: ConnectorsDependencies;
  readonly #verifications: Verifications;

  constructor(parts: ConnectorsDependencies) {
    this.#parts = parts;
    this.#verifications = new Verifications(parts);
  }

  /** Returns the connectors that the caller may describe, sorted by name. */
  async list(call: Call): Promise<ConnectorView[]> {
    await this.#sync(call);
    const viewer = this.#viewer(call);
    const all = [...this.#parts.configs.entries].sort(([a], [b]) => (a < b ? -1 : 1));
    const isShown = await Promise.all(all.map(([name]) => viewer.rights.allows('describe', 'connector', name, call.signal)));
    return Promise.all(all.filter((_, at) => isShown[at]).map(([name, definition]) => this.#shown(viewer, name, definition)));
  }

  async get(name: string, call: Call): Promise<ConnectorView> {
    return this.#shown(this.#viewer(call), name, await this.#existing(name, 'describe', call));
  }

  /** Validates a configuration. That contacts hosts and reads files as the connector would, so it needs the right to create or alter it. */
  async validate(given: RawConfig, call: Call, mayConnect = true): Promise<Validation> {
    const { config, problems, permit } = await this.#toTry(given, call);
    const validation = await this.#parts.inspector.validate(
      config,
      { mayConnect: mayConnect && problems.length === 0, permit },
      call.signal,
    );
    const clashes = claimProblems(config['name']?.trim(), validation.claims, this.#parts.configs.entries);
    return { ...validation, problems: [...problems, ...validation.problems, ...clashes] };
  }

  async withTopicWarnings(view: ConnectorView, call: Call): Promise<ConnectorView> {
    // Check the caller's rights only if the caller owns the connector. If the caller has just given it to another user, that user's rights
    // were already checked.
    const warnings = await this.topicWarnings(view, call, view.owner === call.caller.principal);
    return { ...view, warnings: [...warnings, ...view.warnings] };
  }

  /**
   * Returns warnings about the connector's topics: rights that the worker lacks, rights that the caller lacks if `isOwner` is true, and
   * topics that do not exist, if the caller may know that.
   */
  topicWarnings(connector: TypedConfig, { caller, signal }: Call, isOwner = true): Promise<Problem[]> {
    return topicWarnings(this.#parts, connector, caller, isOwner, signal);
  }

  /** Previews a record. The caller needs the rights of {@link validate}, and to read the topic. @throws INVALID_CONFIG, INVALID_REQUEST */
  async preview(request: Omit<PreviewRequest, 'caller'>, call: Call): Promise<Preview> {
    const { config, problems, permit } = await this.#toTry(request.config, call);
    if (problems.length > 0) throw invalidConfig(problems);
    return this.#parts.inspector.preview({ ...request, config, caller: call.caller }, permit, call.signal);
  }

  /** Checks a request to compare a source's table with its copies, and returns the function that runs it. @throws INVALID_REQUEST */
  async verify(name: string, options: VerifyOptions, call: Call): Promise<RunVerification> {
    const named = async (each: string) => [each, await this.#existing(each, 'describe', call)] as const;
    const source = await named(name);
    return this.#verifications.prepare(source, options.sink === undefined ? undefined : await named(options.sink), options, call);
  }

  async #toTry(given: RawConfig, call: Call) {
    checkSize(given);
    const name = given['name']?.trim() ?? '';
    // Checks the right on all connectors if there is no valid name yet, as when a form is validated while it is being filled in.
    const resource = nameProblem(name) === undefined ? name : '*';
    const rights = new Rights(this.#parts, call.caller);
    if (!(await rights.allows('alter', 'connector', resource, call.signal)))
      await rights.require('create', 'connector', resource, call.signal);
    await this.#parts.configs.sync(call.signal);
    const { permit } = await this.#parts.grants.trial(call.caller, call.signal);
    return { ...withStoredSecrets(given, this.#parts.configs.entries.get(name), call.caller), permit };
  }

  /** @throws DUPLICATE_RESOURCE, INVALID_CONFIG */
  async create(name: string, config: RawConfig, state: TargetState, call: Call): Promise<ConnectorView> {
    await this.#require('create', name, call);
    const make = (current: Definition | undefined) => {
      if (current !== undefined) throw new FlotillaError('DUPLICATE_RESOURCE', kafkasWords(name, 'already exists'));
      return config;
    };
    return (await this.#configure(name, make, state, call)).view;
  }

  /** Creates the connector or replaces its configuration. The caller becomes its owner. @throws INVALID_CONFIG */
  put(name: string, config: RawConfig, call: Call): Promise<{ readonly view: ConnectorView; readonly isNew: boolean }> {
    return this.#configure(name, () => config, 'RUNNING', call);
  }

  /** Changes some keys. Null removes a key. @throws INVALID_CONFIG */
  async patch(name: string, changes: Readonly<Record<string, string | null>>, call: Call): Promise<ConnectorView> {
    await this.#require('alter', name, call);
    const merge = (current: Definition | undefined) => {
      const { config, secretKeys } = requireDefinition(name, current);
      const merged = Object.entries({ ...masked(config, new Set(secretKeys)), ...changes });
      return Object.fromEntries(merged.filter(([, value]) => value !== null)) as RawConfig;
    };
    return (await this.#configure(name, merge, 'RUNNING', call)).view;
  }

  /**
   * Gives the connector, its passwords and its paths to another user, and starts it again. It needs the right to alter the cluster.
   * @throws INVALID_CONFIG, TOPIC_ or GROUP_AUTHORIZATION_FAILED if that user lacks a right; OWNER_REMOVED
   */
  async setOwner(name: string, user: string, call: Call): Promise<ConnectorView> {
    await new Rights(this.#parts, call.caller).require('alter', 'cluster', undefined, call.signal);
    await this.#existing(name, 'alter', call);
    const heir = await resolveOwner(this.#parts, user, call.caller.host, call.signal);
    const handover = this.#configure(name, (current) => requireDefinition(name, current).config, 'RUNNING', call, heir);
    const { view } = await handover.catch((error: unknown) => refuseHandover(this.#parts, heir, error, call.signal));
    this.#parts.log.info('connect.owner-set', { connector: name, owner: heir.principal, principal: call.caller.principal });
    return view;
  }

  /** Lists the secrets, paths and cloud identities of all connectors. @throws CLUSTER_AUTHORIZATION_FAILED */
  grants({ caller, signal }: Call): Promise<GrantList> {
    return this.#parts.grants.list(caller, signal);
  }

  /**
   * Revokes the access to secrets, paths and cloud identities that connectors' owners have kept from before grants were required.
   * @throws CLUSTER_AUTHORIZATION_FAILED
   */
  dropKeptGrants({ caller, signal }: Call): Promise<void> {
    return this.#parts.grants.dropKept(caller, signal);
  }

  /** Deletes the connector, but not its offsets. Once this resolves, no task of a source can write any more. */
  async delete(name: string, call: Call): Promise<void> {
    const { configs, statuses, grants } = this.#parts;
    const definition = await this.#existing(name, 'delete', call);
    if (await grants.adopt(call.caller, call.signal)) await recordOrphanedOffsets(this.#parts, name, definition, call.signal);
    const stopped = await this.#change(name, call, stop);
    await configs.fenceTasks(name, stopped, call.signal);
    const remove = (current: Definition | undefined) => {
      if (current === undefined || (current.generation === stopped.generation && current.tasks === null)) return undefined;
      throw new FlotillaError('DUPLICATE_RESOURCE', `Connector ${name} was changed while it was being deleted. Try again.`);
    };
    await configs.update(name, remove, call.signal);
    await statuses.forget(name, ['connector', 'task', 'topic', 'warnings', 'losses', 'stale'], call.signal);
  }

  async setState(name: string, state: TargetState, call: Call): Promise<void> {
    await this.#existing(name, 'alter', call);
    await this.#change(name, call, (current, stamp) => {
      if (state === 'STOPPED') return stop(current, stamp);
      return current.state === state ? current : { ...current, state };
    });
  }

  /** Requests a restart, and returns the connector's state right after the request. */
  async restart(name: string, which: { readonly includeTasks: boolean; readonly onlyFailed: boolean }, call: Call): Promise<ConnectorView> {
    const { connector, tasks } = this.#view(name, await this.#existing(name, 'alter', call));
    const jobs = [{ id: 'connector', state: connector.state }, ...(which.includeTasks ? tasks : [])];
    const chosen = jobs.filter(({ state }) => !which.onlyFailed || state === 'FAILED').map(({ id }) => id);
    const statuses = new Map(this.#parts.statuses.entries);
    const after = await this.#change(name, call, (current) => withRestarts(current, chosen));
    return this.#shown(this.#viewer(call), name, after, viewOf(name, after, statuses, this.#parts.workerId));
  }

  async restartTask(name: string, task: number, call: Call): Promise<void> {
    const { tasks } = await this.#existing(name, 'alter', call);
    if (tasks?.[task] === undefined) throw new FlotillaError('RESOURCE_NOT_FOUND', `Unknown task: ${name}-${task}`);
    await this.#change(name, call, (current) => withRestarts(current, [task]));
  }

  /** Returns the topics that the connector has used since it was created, or since {@link resetTopics}. */
  async topics(name: string, call: Call): Promise<string[]> {
    await this.#existing(name, 'describe', call);
    return this.#parts.statuses.topicsOf(name).sort();
  }

  async resetTopics(name: string, call: Call): Promise<void> {
    await this.#existing(name, 'alter', call);
    await this.#parts.statuses.forget(name, ['topic'], call.signal);
  }

  async offsets(name: string, call: Call): Promise<OffsetChange[]> {
    const definition = await this.#existing(name, 'describe', call);
    const offsets = await fetchOffsets(this.#parts, name, definition, call);
    return definition.type === 'sink' || (await seesSettings(this.#viewer(call), name, definition)) ? offsets : offsets.map(withoutValues);
  }

  /**
   * Changes a stopped connector's offsets, or removes all if `changes` is undefined.
   * @throws INVALID_REQUEST if the connector is not stopped, or an offset is wrong
   */
  async alterOffsets(name: string, changes: readonly OffsetChange[] | undefined, call: Call): Promise<void> {
    const definition = await this.#existing(name, 'alter', call);
    await alterOffsets(this.#parts, name, definition, changes, call);
    await this.#parts.statuses.countAgain(name, call.signal);
    await refreshStaleSummary(this.#parts, name, definition, call.signal);
  }

  /**
   * Asks a source to resync tables, or to accept them as they are. A failed task is restarted, so that it takes the request. With `all`, a
   * stopped connector is started, as it needs to be after a restore. A stopped connector's tables are accepted at once.
   * @throws INVALID_REQUEST, POLICY_VIOLATION
   */
  async resync(name: string, request: ResyncRequest, call: Call): Promise<ResyncReply> {
    const definition = await this.#existing(name, 'alter', call);
    const sent = resyncSignalOf(request);
    if (request.accept && definition.state === 'STOPPED') {
      const removals = await removalsOfStale(this.#parts, name, request, call.signal);
      if (removals.length > 0) await alterOffsets(this.#parts, name, definition, removals, call);
      await refreshStaleSummary(this.#parts, name, definition, call.signal);
      return { accepted: removals.length };
    }
    const id = await sendSignal(this.#parts, name, definition, sent, call);
    const [task] = this.#view(name, definition).tasks;
    const recovers = request.all === true && !request.accept;
    if (recovers && definition.state === 'STOPPED') await this.setState(name, 'RUNNING', call);
    // With `all`, the task may be about to fail because it has lost its position, so it is restarted whatever its status says.
    else if (task !== undefined && (recovers || task.state === 'FAILED'))
      await this.#change(name, call, (current) => withRestarts(current, [task.id]));
    return { id };
  }

  /**
   * Stores a signal (a request such as for a snapshot) for a source, which receives it when it runs. Returns the signal's id.
   * @throws INVALID_REQUEST, POLICY_VIOLATION
   */
  async sendSignal(name: string, request: SignalRequest, call: Call): Promise<string> {
    return sendSignal(this.#parts, name, await this.#existing(name, 'alter', call), request, call);
  }

  /** Returns the ids of the signals that the source has not taken yet. */
  async waitingSignals(name: string, call: Call): Promise<string[]> {
    const definition = await this.#existing(name, 'describe', call);
    return (await waitingSignals(this.#parts, name, definition, call.signal)).map(({ id }) => id);
  }

  /**
   * Validates and stores a configuration. Validation may take seconds, so it runs outside the transaction, and is repeated if the connector
   * has changed meanwhile.
   */
  async #configure(name: string, make: (current: Definition | undefined) => RawConfig, state: TargetState, call: Call, heir?: Caller) {
    const { configs } = this.#parts;
    for (;;) {
      await this.#sync(call);
      const before = configs.entries.get(name);
      const given = make(before);
      await this.#require(before === undefined ? 'create' : 'alter', name, call);
      const { claims, trial, ...checked } = await this.#checked(name, given, before, call, heir);
      let hasChanged = false;
      const write = (current: Definition | undefined, stamp: number): Definition | undefined => {
        hasChanged = current?.revision !== before?.revision;
        if (hasChanged) return current;
        const clashes = claimProblems(name, claims, configs.entries);
        if (clashes.length > 0) throw invalidConfig(clashes);
        const first = { version: 1, state, created: stamp, generation: stamp, tasks: null, unfenced: 0, restarts: {} } as const;
        return {
          ...(current === undefined ? first : withdrawn(current, stamp)),
          ...checked,
          claims: claims.map(({ hash }) => hash),
          uses: trial.stored(checked.config, stamp),
          revision: stamp,
        };
      };
      const after = await configs.update(name, write, call.signal);
      if (!hasChanged) return { view: this.#view(name, requireDefinition(name, after)), isNew: before === undefined };
    }
  }

  async #checked(name: string, given: RawConfig, before: Definition | undefined, { caller, signal }: Call, heir: Caller | undefined) {
    checkSize(given);
    if ((given['name'] ?? name).trim() !== name)
      throw new FlotillaError(
        'INVALID_REQUEST',
        `The configuration's name ${quoted(given['name'] ?? '')} is not the connector's name ${quoted(name)}.`,
      );
    const { config, problems } = withStoredSecrets({ ...given, name }, before, caller);
    if (problems.length > 0) throw invalidConfig(problems);
    const owner = heir ?? caller;
    const trial = await this.#parts.grants.trial(owner, signal, heir && before?.owner.principal);
    const { plugin, secretKeys, warnings, group, claims, ...validation } = await this.#parts.inspector.validate(
      config,
      { mayConnect: true, permit: trial.permit },
      signal,
    );
    const type = plugin?.type;
    if (validation.problems.length > 0 || (type !== 'source' && type !== 'sink')) throw invalidConfig(validation.problems);
    if (before !== undefined && before.type !== type)
      throw invalidConfig([{ key: 'connector.class', message: `A ${before.type} cannot become a ${type}. Delete the connector first.` }]);
    if (before === undefined && type === 'source') await requireOrphanedOffsetsAccess(this.#parts, name, caller, signal);
    if (heir !== undefined) await this.#requireFlow(name, group, validation.topics, { caller: heir, signal });
    const plainKeys = plainKeysOf(validation);
    const owned = { owner: { principal: owner.principal, host: owner.host, stamp: owner.stamp }, stampedOwner: undefined };
    return { type, config, secretKeys, plainKeys, warnings, group, claims, trial, ...owned, pluginVersion: plugin?.version ?? RELEASE };
  }

  /**
   * Checks that a new owner may use the connector's topics and group, so that the change of owner can be refused. The tasks check this too,
   * but by then a working connector would already have failed.
   */
  async #requireFlow(name: string, group: string | undefined, { reads, writes }: Validation['topics'], { caller, signal }: Call) {
    const rights = new Rights(this.#parts, caller);
    // If the configuration lists no topics, as with `topics.regex`, check the topics used so far. A sink would silently skip those that the
    // new owner may not read.
    const topics = reads.length > 0 ? reads : this.#parts.statuses.topicsOf(name);
    const needed = [
      ...topics.map((topic): Right => ({ operation: group === undefined ? 'write' : 'read', resourceType: 'topic', name: topic })),
      ...writes.map((topic): Right => ({ operation: 'write', resourceType: 'topic', name: topic })),
    ];
    if (group !== undefined) needed.push({ operation: 'read', resourceType: 'group', name: group });
    await rights.requireAll(needed, signal);
  }

  async #change(name: string, call: Call, change: (current: Definition, stamp: number) => Definition): Promise<Definition> {
    return requireDefinition(
      name,
      await this.#parts.configs.update(name, (current, stamp) => change(requireDefinition(name, current), stamp), call.signal),
    );
  }

  async #existing(name: string, operation: AclOperation, call: Call): Promise<Definition> {
    await Promise.all([this.#require(operation, name, call), this.#sync(call)]);
    const { entries } = this.#parts.configs;
    const near = entries.has(name) ? undefined : nearest(name.slice(0, 200), [...entries.keys()]);
    const isShown =
      near !== undefined &&
      near.distance <= 2 &&
      (await new Rights(this.#parts, call.caller).allows('describe', 'connector', near.candidate, call.signal));
    return requireDefinition(name, entries.get(name), isShown ? `. Did you mean ${near.candidate}?` : '');
  }

  async #require(operation: AclOperation, name: string, { caller, signal }: Call): Promise<void> {
    const problem = nameProblem(name);
    if (problem !== undefined) throw operation === 'create' ? invalidConfig([{ key: 'name', message: problem }]) : notFoundError(name);
    await new Rights(this.#parts, caller).require(operation, 'connector', name, signal);
  }

  async #sync({ signal }: Call): Promise<void> {
    await Promise.all([this.#parts.configs.sync(signal), this.#parts.statuses.sync(signal)]);
  }

  #viewer({ caller, signal }: Call): Viewer {
    return { principal: caller.principal, rights: new Rights(this.#parts, caller), signal };
  }

  #shown(viewer: Viewer, name: string, definition: Definition, view = this.#view(name, definition)): Promise<ConnectorView> {
    return shownTo(viewer, view, definition, () => this.#parts.statuses.topicsOf(name));
  }

  #view(name: string, definition: Definition): ConnectorView {
    return viewOf(name, definition, this.#parts.statuses.entries, this.#parts.workerId);
  }
}

function requireDefinition(name: string, definition: Definition | undefined, hint = ''): Definition {
  if (definition === undefined) throw notFoundError(name, hint);
  return definition;
}

/** Scripts match on these messages of Kafka Connect, so they keep its exact text. */
function kafkasWords(name: string, what: 'already exists' | 'not found'): string {
  return `Connector ${name} ${what}`;
}

function notFoundError(name: string, hint = ''): FlotillaError {
  return new FlotillaError('RESOURCE_NOT_FOUND', kafkasWords(name, 'not found') + hint);
}

function withRestarts(current: Definition, jobs: readonly (string | number)[]): Definition {
  if (jobs.length === 0) return current;
  return {
    ...current,
    restarts: { ...current.restarts, ...Object.fromEntries(jobs.map((job) => [job, (current.restarts[job] ?? 0) + 1])) },
  };
}

function checkSize(config: RawConfig): void {
  if (Object.keys(config).length <= MAX_CONFIG_KEYS && new TextEncoder().encode(JSON.stringify(config)).length <= MAX_CONFIG_BYTES) return;
  throw new FlotillaError('INVALID_CONFIG', `A configuration has at most ${MAX_CONFIG_KEYS} keys and ${MAX_CONFIG_BYTES >> 10} KiB.`);
}

/**
 * Replaces masked passwords in a configuration with the stored ones. Responses show a mask in place of each password, and tools send such
 * responses back. Only the connector's owner gets the stored passwords: anybody else could point the connector at their own server and
 * receive them.
 */
function withStoredSecrets(given: RawConfig, before: Definition | undefined, caller: Caller): { config: RawConfig; problems: Problem[] } {
  const shown = new Map(
    before?.owner.principal === caller.principal ? Object.entries(masked(before.config, new Set(before.secretKeys))) : [],
  );
  const problems: Problem[] = [];
  const restored = Object.entries(given).map(([key, value]) => {
    if (!value.includes(HIDDEN) || (before !== undefined && before.config[key] === value)) return [key, value];
    if (shown.get(key) === value) return [key, before?.config[key]];
    problems.push({
      key,
      message: `Give the secret in place of ${HIDDEN}. Only the connector's owner can keep a hidden value, and only unchanged.`,
    });
    return [key, value];
  });
  return { config: Object.fromEntries(restored), problems };
}
