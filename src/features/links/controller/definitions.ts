/** Creates, checks, alters and deletes links, on the controller. Repeating a call has no further effect. */

import { commandLine } from '../../../base/command-line.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { listFew } from '../../../base/format-value.ts';
import { randomUuid } from '../../../base/ids.ts';
import { checkKeyCase, linkSettingsOf } from '../../../broker/config/links.ts';
import type { LinkCheck } from '../../../contracts/links.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import { HIDDEN_SECRET, isMirroring, isSecretLinkKey, type LinkIdentity, type LinkImage } from '../../../metadata/links.ts';
import type { MetadataRecord } from '../../../metadata/records.ts';
import { fetchSourceMetadata } from '../mirrors/puller.ts';
import type { LinkSource } from '../mirrors/source.ts';
import { checkLink } from './check.ts';
import { controllerOf, findLink, type LinkContext, topicsOf } from './context.ts';
import { disownRecords } from './ownership.ts';
import { RunningLink } from './running-link.ts';
import type { LinkSupervisor } from './supervisor.ts';
import { topicsSync } from './topics.ts';

export const MAX_LINKS = 100;
export const MAX_SETTINGS_LENGTH = 1 << 18;

type LinkDefinition = Pick<LinkImage, 'name' | 'configs'>;

/**
 * Checks what a link with these settings would copy. Without settings, it checks the existing link of that name.
 * @throws INVALID_CONFIG, INVALID_REQUEST, RESOURCE_NOT_FOUND, LINK_SOURCE_FAILED.
 */
export async function checkDefinition(supervisor: LinkSupervisor, definition: LinkDefinition, signal: AbortSignal): Promise<LinkCheck> {
  const { context } = supervisor;
  if (definition.configs.size === 0) return checkLink(supervisor.running(definition.name), signal);
  checkDefinitionSize(definition);
  for (const key of definition.configs.keys()) checkKeyCase(key);
  const { clusterId } = await withSource(context, definition, (source) => source.metadata(signal));
  if (clusterId === context.broker.metadata.image.clusterId)
    throw new FlotillaError(
      'INVALID_CONFIG',
      'bootstrap.servers names this cluster. Run the command against the cluster that gets the copy.',
    );
  const { image } = context.broker.metadata;
  // Give a link that does not exist yet an identity, so that it owns no topic of a deleted link of the same name.
  const { identity } = image.links?.get(definition.name) ?? { identity: newIdentity(context, image) };
  const trial = new RunningLink(context, { ...definition, ...(identity && { identity }), sourceClusterId: clusterId, isSwitched: false });
  return checkLink(trial, signal).finally(() => trial.stop());
}

/**
 * Creates a link, and tries once to create its mirrors before it resolves.
 * @throws The errors of {@link checkDefinition}, NOT_CONTROLLER.
 */
export async function createLink(supervisor: LinkSupervisor, definition: LinkDefinition, signal: AbortSignal): Promise<LinkCheck> {
  const { name, configs } = definition;
  if (configs.size === 0) throw new FlotillaError('INVALID_CONFIG', 'A link needs bootstrap.servers, the address of its source.');
  const isNew = ({ links }: { readonly links?: ReadonlyMap<string, LinkImage> | undefined }) => {
    const existing = links?.get(name);
    if (existing?.isSwitched) {
      const rehearsal = `If that was a rehearsal, ${commandLine`flotilla link discard ${name} --dry-run`} shows how to start again.`;
      const advice = `${rehearsal} To follow its source again, run ${commandLine`flotilla link reverse ${name}`}. Otherwise choose another name.`;
      throw new FlotillaError('INVALID_REQUEST', `A link ${name} exists, and was switched. ${advice}`);
    }
    if (existing !== undefined && !sameConfigs(existing.configs, configs))
      throw new FlotillaError(
        'INVALID_REQUEST',
        `A link ${name} exists. Choose another name, or run ${commandLine`flotilla link alter ${name}`}.`,
      );
    if (existing === undefined && (links?.size ?? 0) >= MAX_LINKS)
      throw new FlotillaError('INVALID_REQUEST', `This cluster has ${MAX_LINKS} links, which is the limit. Delete one.`);
    return existing === undefined;
  };
  isNew(supervisor.context.broker.metadata.image);
  const check = await checkDefinition(supervisor, definition, signal);
  const link = { name, configs, sourceClusterId: check.sourceClusterId, isSwitched: false };
  await controllerOf(supervisor.context).commit((image) => (isNew(image) ? creationRecords(supervisor.context, image, link) : []), signal);
  if (!linkSettingsOf(link).isPaused)
    await supervisor.running(name).run(topicsSync, { purpose: 'regular', signal }).catch(ignoreSourceFailure);
  return check;
}

function creationRecords(context: LinkContext, image: MetadataImage, link: LinkImage): MetadataRecord[] {
  const stored = { ...link, identity: newIdentity(context, image) };
  // Earlier releases left a deleted link's name in its topics.
  return [...disownRecords(image, link.name), { type: 'setLink', link: stored }];
}

function newIdentity({ broker: { environment } }: LinkContext, { nextReplicaId }: MetadataImage): LinkIdentity {
  return { id: randomUuid(() => environment.uint32()), firstReplicaId: nextReplicaId };
}

/** Ignores a failure of the source during a new link's first sync. The link exists by then, and retries by itself. */
function ignoreSourceFailure(error: unknown): void {
  if (!(error instanceof FlotillaError) || error.code !== 'LINK_SOURCE_FAILED') throw error;
}

export interface LinkChange {
  readonly name: string;
  readonly set: ReadonlyMap<string, string>;
  readonly remove: readonly string[];
}

/**
 * Changes a link's settings. New connection settings are accepted only if the source answers with them.
 * @throws INVALID_CONFIG, RESOURCE_NOT_FOUND, LINK_SOURCE_FAILED, NOT_CONTROLLER.
 */
export async function alterLink(context: LinkContext, { name, set, remove }: LinkChange, signal: AbortSignal): Promise<void> {
  const before = findLink(context.broker.metadata.image, name);
  for (const key of [...set.keys(), ...remove]) checkKeyCase(key);
  const configs = new Map([...[...before.configs].filter(([key]) => !remove.includes(key)), ...set]);
  const link = { ...before, configs };
  if (sameConfigs(before.configs, configs)) return;
  checkDefinitionSize(link);
  const was = linkSettingsOf(before);
  const now = linkSettingsOf(link);
  if (was.prefix !== now.prefix) throw new FlotillaError('INVALID_CONFIG', 'cluster.link.prefix cannot change. Create another link.');
  if (!sameConfigs(was.connection, now.connection)) {
    // Require the secrets again. Otherwise one administrator could redirect another's secret to a server of their own.
    const kept = [...now.connection.keys()].filter((key) => isSecretLinkKey(key) && !set.has(key));
    if (kept.length > 0)
      throw new FlotillaError('INVALID_CONFIG', `A change of the connection needs its secrets again. Set ${listFew(kept)} too.`);
    await withSource(context, link, (source) => fetchSourceMetadata(source, link, signal));
  }
  await controllerOf(context).commit((image) => {
    const newest = findLink(image, name);
    if (newest.configs === before.configs) return [{ type: 'setLink', link: { ...newest, configs } }];
    throw new FlotillaError('INVALID_UPDATE_VERSION', `Somebody else has just changed the link ${name}. Try again.`);
  }, signal);
}

/** Deletes a link that has no mirrors left. Its promoted topics stay. @throws INVALID_REQUEST, RESOURCE_NOT_FOUND, NOT_CONTROLLER. */
export async function deleteLink(context: LinkContext, name: string, signal: AbortSignal): Promise<void> {
  await controllerOf(context).commit((image) => {
    const mirrors = topicsOf(image, findLink(image, name)).filter(isMirroring);
    if (mirrors.length === 0) return [...disownRecords(image, name), { type: 'removeLink', name }];
    const advice = `Promote them, or fail over if the source is gone. To delete the link with its topics, run ${commandLine`flotilla link discard ${name}`}, which first checks that the source has their records.`;
    throw new FlotillaError(
      'INVALID_REQUEST',
      `The link ${name} still has the mirrors ${listFew(mirrors.map((each) => each.name))}. ${advice}`,
    );
  }, signal);
}

function checkDefinitionSize({ name, configs }: LinkDefinition): void {
  if (!/^[a-zA-Z0-9][\w.-]{0,99}$/.test(name))
    throw new FlotillaError(
      'INVALID_REQUEST',
      'The name of a link has 1 to 100 letters, digits, ".", "_" and "-", and begins with a letter or digit.',
    );
  const masked = [...configs].find(([, value]) => value === HIDDEN_SECRET)?.[0];
  if (masked !== undefined)
    throw new FlotillaError('INVALID_CONFIG', `${masked} is ${HIDDEN_SECRET}, which stands for a secret. Give its value.`);
  const length = [...configs].reduce((sum, [key, value]) => sum + key.length + value.length, 0);
  if (length > MAX_SETTINGS_LENGTH)
    throw new FlotillaError(
      'INVALID_CONFIG',
      `The settings have ${length} characters, and a link takes ${MAX_SETTINGS_LENGTH}. Shorten them.`,
    );
}

async function withSource<T>(
  { openSource }: LinkContext,
  definition: LinkDefinition,
  work: (source: LinkSource) => Promise<T>,
): Promise<T> {
  const source = await openSource(definition.name, linkSettingsOf(definition).connection);
  return work(source).finally(() => source.close());
}

function sameConfigs(a: LinkDefinition['configs'], b: LinkDefinition['configs']): boolean {
  return a.size === b.size && [...a].every(([key, value]) => b.get(key) === value);
}
