/** Fits a topology to the cluster: it plans the tasks, refuses an edit that would lose state, and creates the application's topics. */
import { readManifest } from '../../admin/streams.ts';
import { throwIfAborted } from '../../base/abort.ts';
import { backoffMs } from '../../base/backoff.ts';
import type { Environment } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import type { Client, ClientLogger, TopicInfo } from '../../client/index.ts';
import { type Manifest, parseManifest, streamsNames } from '../../contracts/streams-state.ts';
import type { Definition } from '../runtime/definition.ts';
import { deadLetterTopicsOf } from '../task/policy.ts';
import type { TopicLimits } from '../task/topic-limits.ts';
import { loadableTopicsOf } from '../topology/lookups.ts';
import { buildManifest, FORMAT, findConflicts, hasSameSteps } from '../topology/manifest.ts';
import type { Topology } from '../topology/node.ts';
import { type Plan, planOf, userTopicsOf } from '../topology/plan.ts';
import { invalid } from '../topology/quantities.ts';
import { samplePlacement, sampleSpellings } from './key-samples.ts';
import { createTopics, findTopicConflicts } from './own-topics.ts';
import { awaitPromotedTopics } from './promoted-topics.ts';
import { type Registration, register } from './registration.ts';
import { readLimits } from './written-topics.ts';

/** The result of deploying a topology: its plan of tasks, and the application's manifest and topics at that moment. */
export interface Deployment {
  readonly plan: Plan;
  /** The application's newest manifest (the stored description of its topology). It describes `plan`, unless `standsAside` is set. */
  readonly manifest: Manifest;
  /** The offset of the manifest in its topic, which serves as its version. A topology that was deployed later has a higher one. */
  readonly version: number;
  readonly topics: ReadonlyMap<string, TopicInfo>;
  /** The record limits of the topics that the application writes, by topic. Absent if `standsAside` is set. */
  readonly limits?: ReadonlyMap<string, TopicLimits>;
  /** True if another topology was deployed after this one, so that the instance must take no tasks. */
  readonly standsAside: boolean;
}

/** What a deploy needs from the instance that runs it. */
export interface DeployContext {
  readonly client: Client;
  readonly environment: Environment;
  readonly log: ClientLogger;
  readonly signal: AbortSignal;
  /** True if this instance has deployed its topology before. It then never replaces a topology that was deployed after its own. */
  readonly hasDeployed: boolean;
  /** The topics in which a task has found a key outside the partition of its state. The new plan repartitions them. */
  readonly misplaced: ReadonlySet<string>;
}

/**
 * How often a conflict must be seen before the deploy fails. Another instance that starts at the same moment can change the topics and the
 * manifest between our reads, which looks like a conflict.
 */
const CONFLICT_CHECKS = 3;
const RETRY_MS = 200;
/**
 * How often to try to write the manifest. An attempt fails if another instance writes its manifest at the same moment and fences this
 * instance's producer.
 */
const MAX_RACES = 30;

/**
 * Plans the topology, checks it against the stored state, creates its topics and registers its manifest. The topics are created before the
 * manifest is written. So a topic that the manifest names must exist, and one that it does not name must be empty.
 * @throws FlotillaError STREAMS_INVALID_TOPOLOGY, and the errors of the admin calls
 */
export async function deploy(definition: Definition, deployer: DeployContext): Promise<Deployment> {
  const { environment, signal } = deployer;
  const { application } = definition.topology;
  for (let looks = 0, races = 0; races < MAX_RACES; throwIfAborted(signal)) {
    const outcome = await attemptDeploy(definition, deployer);
    if (outcome === undefined) await pause(environment, backoffMs(races++, environment, RETRY_MS / 2), signal);
    else if ('plan' in outcome) return outcome;
    else if (++looks < CONFLICT_CHECKS) await pause(environment, RETRY_MS, signal);
    else throw invalid(`The topology of ${application} does not fit its stored state.\n- ${outcome.conflicts.join('\n- ')}`);
  }
  throw new FlotillaError('REQUEST_TIMED_OUT', `Other instances of ${application} keep deploying at the same time. Try again.`);
}

/** Tries to deploy once. Returns the deployment, the conflicts that prevent it, or undefined if another instance deployed meanwhile. */
async function attemptDeploy(
  definition: Definition,
  deployer: DeployContext,
): Promise<Deployment | { readonly conflicts: string[] } | undefined> {
  const { client, signal, hasDeployed } = deployer;
  const { topology, revision, drop } = definition;
  const topics = new Map((await client.admin.listTopics({ signal })).map((topic) => [topic.name, topic]));
  await awaitPromotedTopics(definition, topics, deployer);
  const newest = await fetchNewestManifest(topology.application, topics, deployer);
  const stored = newest?.manifest;
  const plan = await buildPlan(definition, topics, stored, deployer);
  const manifest = buildManifest(plan, revision, stored);
  const isReplaced = (by: Manifest) =>
    revision === undefined ? hasDeployed && !hasSameSteps(by, manifest) : revision < (by.revision ?? 0);
  if (newest !== undefined && isReplaced(newest.manifest)) return { ...newest, plan, topics, standsAside: true };
  const conflicts = [...(stored ? findConflicts(stored, plan, drop) : []), ...(await findTopicConflicts(plan, stored, topics, deployer))];
  if (stored !== undefined && conflicts.length === 0) conflicts.push(...(await findOffsetConflicts(plan, stored, topics, deployer)));
  if (conflicts.length > 0) return { conflicts };
  await createTopics(plan, topics, deployer);
  const limits = await readLimits(plan, definition.policies, topics, deployer);
  const text = JSON.stringify(manifest);
  const version =
    JSON.stringify(stored) === text ? newest?.version : await register(client, { plan, topics, manifest: text, replaces: newest }, signal);
  if (version === undefined) return undefined;
  if (stored !== undefined && !hasSameSteps(stored, manifest)) logEdit(topology.application, stored, manifest, deployer.log);
  return { plan, manifest, version, topics, limits, standsAside: false };
}

async function fetchNewestManifest(
  application: string,
  topics: Deployment['topics'],
  { client, signal }: DeployContext,
): Promise<Registration['replaces']> {
  const name = streamsNames.topology(application);
  const newest = topics.has(name) ? await readManifest(client, application, signal) : undefined;
  if (newest === undefined) return undefined;
  const manifest = parseManifest(newest.manifest);
  if (manifest === undefined) throw invalid(`${name} is used for something else. Give the application another name.`);
  return { manifest, version: newest.version };
}

async function buildPlan(
  { topology, policies, delays, keepsKafkaTime }: Definition,
  topics: Deployment['topics'],
  stored: Manifest | undefined,
  deployer: DeployContext,
) {
  const missing = [...new Set([...userTopicsOf(topology), ...deadLetterTopicsOf(policies)])].filter((topic) => !topics.has(topic));
  const advice = 'Create them with flotilla topic create.';
  if (missing.length > 0)
    throw invalid(`${topology.application} needs topics that do not exist, or that it may not describe: ${missing.join(', ')}. ${advice}`);
  topology.topicKeys.fitTo(stored?.firstFormat ?? stored?.format ?? FORMAT);
  const loaded = await fetchLoadedEnds(topology, topics, stored, deployer);
  const options = { countOf: (topic: string) => topics.get(topic)?.partitions.length, stored, delays, keepsKafkaTime, loaded };
  const draft = planOf(topology, options);
  if (topology.topicKeys.comparesBytes) await sampleSpellings(deployer.client, draft, deployer.signal);
  const { partitioners, misplaced } = await samplePlacement(deployer.client, draft, stored, deployer.signal);
  return planOf(topology, { ...options, partitioners, misplaced: new Set([...misplaced, ...deployer.misplaced]) });
}

/** Returns the end offsets of the tables that are looked up, and that the application has not read before. */
async function fetchLoadedEnds(
  topology: Topology,
  topics: Deployment['topics'],
  stored: Manifest | undefined,
  { client, signal }: DeployContext,
): Promise<Manifest['loaded']> {
  const read = stored?.pieces.flatMap(({ inputs }) => inputs) ?? [];
  const loaded = new Map<string, number[]>();
  for (const topic of loadableTopicsOf(topology)) {
    // SQL notes in its plans which records are loaded.
    const isPlanned = topology.nodes.some(({ source }) => source?.topic === topic && source.isFirst !== undefined);
    if (isPlanned || read.includes(topic)) continue;
    const queries = topics.get(topic)?.partitions.map(({ partition }) => ({ topic, partition, at: 'end' as const })) ?? [];
    loaded.set(topic, await client.admin.listOffsets(queries, { signal, isolation: 'read_uncommitted' }));
  }
  return Object.fromEntries(loaded);
}

/**
 * Finds the stores that have state, but whose new input topics have no committed offsets. A task would refuse to start with such a store
 * too, but only after the old topology has been replaced.
 */
async function findOffsetConflicts(
  plan: Plan,
  stored: Manifest,
  topics: Deployment['topics'],
  { client, signal }: DeployContext,
): Promise<string[]> {
  const { application } = plan.topology;
  const read = stored.pieces.flatMap(({ inputs }) => inputs);
  const conflicts: string[] = [];
  for (const { stores, inputs } of plan.subtopologies) {
    const kept = stores.find(({ name }) => Object.hasOwn(stored.stores, name));
    const names = inputs.map(({ topic, copyOf = topic }) => copyOf);
    if (kept === undefined || names.some((topic) => read.includes(topic))) continue;
    const written =
      topics.get(kept.changelog)?.partitions.map(({ partition }) => ({ topic: kept.changelog, partition, at: 'end' as const })) ?? [];
    if ((await client.admin.listOffsets(written, { signal })).every((end) => end === 0)) continue;
    const places = names.flatMap((name) => topics.get(name) ?? []).map(({ topicId }) => ({ topicId, partition: 0 }));
    if ((await client.admin.groups.stableOffsets(application, places, { signal })).some((offset) => offset !== undefined)) continue;
    conflicts.push(
      `The step '${kept.name}' has state from other topics than ${names.join(' and ')}. Set the offsets at which it continues with flotilla group reset, or give it a new name and list the old one in drop.`,
    );
  }
  return conflicts;
}

function logEdit(application: string, stored: Manifest, next: Manifest, log: ClientLogger): void {
  const onlyIn = (one: Manifest, other: Manifest) => Object.keys(one.stores).filter((name) => !Object.hasOwn(other.stores, name));
  const advice = 'New steps start empty, at the offsets that the application has reached. You can delete the topics of removed steps.';
  log.warn('streams.topology-changed', { application, added: onlyIn(next, stored), removed: onlyIn(stored, next), advice });
}
