/** The gRPC services for cluster links: Links for clients, and LinkPeers between brokers. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { FlotillaError } from '../../../base/errors.ts';
import type { BrokerId } from '../../../base/ids.ts';
import { type Call, withCallTimeout } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import { awaitMetadata, type ControllerContext } from '../../../broker/operations/decisions.ts';
import { operationHandler } from '../../../broker/rpc/operation-handler.ts';
import type { BrokerChannels } from '../../../broker/rpc/other-brokers.ts';
import type { MirrorPartition } from '../../../contracts/links.ts';
import {
  type DecideLinkRequest,
  type DiscardLinkRequest,
  LinkPeers,
  type LinkResponseSchema,
  Links,
  SwitchMode,
} from '../../../gen/flotilla/v1/link_pb.ts';
import { withoutLinkSecrets } from '../../../metadata/links.ts';
import type { UnaryHandler } from '../../../rpc/types.ts';
import { controllerOf, type LeaderMirrorStatus, type LinkContext } from '../controller/context.ts';
import { alterLink, checkDefinition, createLink, deleteLink } from '../controller/definitions.ts';
import { discardLink } from '../controller/discard/discard.ts';
import { failover } from '../controller/failover.ts';
import { describeLinks } from '../controller/list.ts';
import { promote } from '../controller/promote.ts';
import { reverse } from '../controller/reverse.ts';
import type { LinkSupervisor } from '../controller/supervisor.ts';
import type { MirrorHost } from '../mirrors/host.ts';
import { NO_STATUS } from '../mirrors/status.ts';
import { answerVerify } from './verify.ts';

/**
 * The timeout of a call about a cluster link. It is long, because promoting a mirrored topic waits for writes to the source to stop, and
 * checking a link reads a whole cluster.
 */
const CALL_MS = 300_000;

/** One request about a cluster link, as the controller receives it. `case` names the kind of request. */
type LinkRequest = DecideLinkRequest['of'];
type LinkResponseInit = MessageInitShape<typeof LinkResponseSchema>;

const switches = { [SwitchMode.PROMOTE]: promote, [SwitchMode.FAILOVER]: failover, [SwitchMode.REVERSE]: reverse };

/**
 * The broker's services behind the RPCs for cluster links. `supervisor` runs the links on the controller, and `mirrors` copies the
 * partitions that this broker leads.
 */
export interface LinkServices extends Pick<ControllerContext, 'broker' | 'hint'> {
  readonly supervisor: LinkSupervisor;
  readonly mirrors: MirrorHost;
  readonly others: BrokerChannels;
}

export function linkHandlers(services: LinkServices): [string, UnaryHandler][] {
  const { broker, supervisor, mirrors } = services;
  const { method } = Links;
  return [
    operationHandler(broker, method.createLink, (value, call) => route(services, { case: 'create', value }, call)),
    operationHandler(broker, method.checkLink, (value, call) => route(services, { case: 'check', value }, call)),
    operationHandler(broker, method.alterLink, (value, call) => route(services, { case: 'alter', value }, call)),
    operationHandler(broker, method.verifyLink, (value, call) => route(services, { case: 'verify', value }, call)),
    operationHandler(broker, method.deleteLink, (value, call) => route(services, { case: 'delete', value }, call)),
    operationHandler(broker, method.discardLink, (value, call) => routeDiscard(services, value, call)),
    operationHandler(broker, method.describeLinks, (value, call) => route(services, { case: 'describe', value }, call)),
    operationHandler(broker, method.switchMirrors, (value, call) => route(services, { case: 'switch', value }, call)),
    operationHandler(broker, LinkPeers.method.decideLink, ({ of }, call) =>
      withLinkTimeout(broker, call, ({ signal }) => decide(supervisor, of, signal)),
    ),
    operationHandler(broker, LinkPeers.method.describeLedMirrors, async ({ link, metadataIndex }, { signal }) => {
      await awaitMetadata(broker, Number(metadataIndex), signal as AbortSignal);
      return { mirrors: ledHere(mirrors, link) } as MessageInitShape<typeof LinkPeers.method.describeLedMirrors.output>;
    }),
  ];
}

export function askForMirrors({ broker, others }: Pick<LinkServices, 'broker' | 'others'>): LinkContext['ledMirrors'] {
  return async (brokerId, link, limits) => {
    const request = { link, metadataIndex: BigInt(broker.metadata.image.index) };
    const { mirrors: led } = await others.callPeer(brokerId, LinkPeers.method.describeLedMirrors, request, limits);
    return led.flatMap(({ $typeName: _led, status: wire, ...facts }) => {
      const { $typeName: _type, ...status } = wire ?? {};
      return wire === undefined ? [] : [{ ...facts, status: { ...NO_STATUS, ...status } as MirrorPartition }];
    });
  };
}

function ledHere(mirrors: MirrorHost, name: string): LeaderMirrorStatus[] {
  const led = [...mirrors.led()].filter(({ link }) => link === name);
  return led.map(({ partition, status, gapAgeMs }) => {
    const { topicId, leaderEpoch, logStartOffset: startOffset, state } = partition;
    return { topicId, leaderEpoch, status, startOffset, gapAgeMs, hasTransactions: state.producers?.transactions !== undefined };
  });
}

async function route({ broker, hint, others }: LinkServices, of: LinkRequest, call: Call): Promise<LinkResponseInit> {
  broker.authorizer.require(call.caller, of.case === 'describe' ? 'describe-links' : 'change-links');
  const at = (hint()?.brokerId ?? broker.config.nodeId) as BrokerId;
  const response = await withLinkTimeout(broker, call, async (limits) => {
    const decided = await others.callPeer(at, LinkPeers.method.decideLink, { of }, limits);
    await broker.metadata.reached(Number(decided.metadataIndex), limits.signal);
    return decided;
  });
  audit(broker, call, of);
  return response;
}

/** Requires the right to delete each topic. A dry run needs it too, so that it fails if the deletion would. */
async function routeDiscard(services: LinkServices, value: DiscardLinkRequest, call: Call): Promise<LinkResponseInit> {
  const { authorizer } = services.broker;
  authorizer.require(call.caller, 'change-links');
  for (const { name } of value.expected?.topics ?? []) authorizer.require(call.caller, 'delete-topic', name);
  const response = await route(services, { case: 'discard', value }, call);
  const topics = (response.discarded?.topics ?? []).map(({ name = '' }) => name);
  if (value.validateOnly) for (const name of topics) authorizer.require(call.caller, 'delete-topic', name);
  else if (response.discarded?.hasLink) services.broker.audit.changed(call.caller, 'link-discarded', { link: value.name, topics });
  return response;
}

function withLinkTimeout<T>(broker: BrokerContext, { signal }: Call, work: Parameters<typeof withCallTimeout<T>>[3]): Promise<T> {
  return withCallTimeout(broker, { signal, timeoutMs: CALL_MS }, 'the call for a link', work);
}

async function decide(supervisor: LinkSupervisor, of: LinkRequest, signal: AbortSignal): Promise<LinkResponseInit> {
  const { context } = supervisor;
  // Commit an empty change first, so that this broker's metadata includes all earlier decisions.
  await controllerOf(context).commit(() => [], signal);
  const result = await runLinkRequest(supervisor, of, signal);
  return { ...result, metadataIndex: BigInt(context.broker.metadata.image.index) } as LinkResponseInit;
}

async function runLinkRequest(supervisor: LinkSupervisor, of: LinkRequest, signal: AbortSignal): Promise<object> {
  const { context } = supervisor;
  switch (of.case) {
    case 'create':
      return { check: await createLink(supervisor, { name: of.value.name, configs: mapOf(of.value.configs) }, signal) };
    case 'check':
      return { check: await checkDefinition(supervisor, { name: of.value.name, configs: mapOf(of.value.configs) }, signal) };
    case 'alter':
      return alterLink(context, { ...of.value, set: mapOf(of.value.set) }, signal).then(() => ({}));
    case 'verify':
      return { verification: await answerVerify(supervisor, of.value, signal) };
    case 'delete':
      return deleteLink(context, of.value.name, signal).then(() => ({}));
    case 'discard':
      return { discarded: await discardLink(supervisor, { ...of.value, expected: of.value.expected?.topics }, signal) };
    case 'describe':
      return { links: await describeLinks(supervisor, of.value.name, signal) };
    case 'switch':
      if (of.value.mode in switches)
        return { report: await switches[of.value.mode as keyof typeof switches](supervisor, of.value, signal) };
  }
  throw new FlotillaError('INVALID_REQUEST', 'The request says nothing that this broker can do with a link.');
}

function audit({ audit: log }: BrokerContext, { caller }: Call, of: LinkRequest): void {
  const shown = (configs: Record<string, string>) => Object.fromEntries(withoutLinkSecrets(mapOf(configs)));
  if (of.case === 'create') log.changed(caller, 'link-created', { link: of.value.name, configs: shown(of.value.configs) });
  if (of.case === 'alter') log.changed(caller, 'link-changed', { link: of.value.name, set: shown(of.value.set), remove: of.value.remove });
  if (of.case === 'delete') log.changed(caller, 'link-deleted', { link: of.value.name });
  if (of.case !== 'switch' || of.value.validateOnly) return;
  const { link, mode, topics } = of.value;
  log.changed(caller, 'link-switched', { link, mode: switches[mode as keyof typeof switches].name, topics });
}

function mapOf(configs: Readonly<Record<string, string>>): Map<string, string> {
  return new Map(Object.entries(configs));
}
