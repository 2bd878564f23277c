/** Links, which copy another cluster's topics with their offsets. */
import * as v from 'valibot';
import { FlotillaError } from '../../../base/errors.ts';
import type { LinkAdmin, SwitchReport, VerifyReport } from '../../../client/index.ts';
import { discardedTopicKinds } from '../../../contracts/link-discard.ts';
import { type VerifiedPartition, verifiedPartitionStates, verifyOutcomes } from '../../../contracts/link-verification.ts';
import {
  type LinkCheck,
  type LinkCutDescription,
  type LinkDescription,
  type LinkFinding,
  type MirrorPartition,
  type MirrorTopic,
  mirrorPartitionStates,
} from '../../../contracts/links.ts';
import * as Wire from '../../../gen/flotilla/v1/link_pb.ts';
import { VerifiedPartitionSchema } from '../../../gen/flotilla/v1/link_verify_pb.ts';
import { type ApiRequest, Content, endpoint } from '../endpoint.ts';
import { readJson } from '../input.ts';
import * as s from './shapes.ts';

const tag = 'Links';
const input = { link: v.string() };
const WITH_SECRETS = 'The settings may hold secrets, so send them over TLS.';

const state = v.picklist(mirrorPartitionStates);
const findings = v.array(
  s.ofMessage<LinkFinding>(Wire.LinkFindingSchema, {
    severity: v.picklist(['error', 'warning', 'info']),
    kind: 'A fixed word for programs, such as `two-replicas`.',
    subjects: 'The first 100 names that it concerns.',
    count: 'The number of all subjects.',
  }),
);
const mirrorPartition = s.ofMessage<MirrorPartition>(Wire.MirrorPartitionSchema, {
  state,
  endOffset: '-1 if it is unavailable.',
  sourceEndOffset: "The source's end when it last answered.",
  lagMs: 'Records that the source took in this many last milliseconds may be missing.',
  skipped: 'The offsets that the source deleted before they were copied.',
  problem: 'Why it does not copy.',
  doubt: 'Why it may differ from its source although it copies.',
  isCheckingDoubt: 'Whether the link is comparing it with its source, to settle the doubt.',
  switchOffset: 'Where it was promoted, or from where it has diverged.',
  stableOffset: 'The same, or the first offset of the oldest transaction that was open there.',
  transactions: 'The producer ids of up to 100 open transactions, or of those that its promotion aborted.',
});
const topics = v.array(
  s.ofMessage<MirrorTopic>(Wire.MirrorTopicSchema, {
    state: s.noted(state, 'That of its worst partition.'),
    promotedAtMs: 'Not set while it is a mirror.',
    partitions: v.array(mirrorPartition),
  }),
);
const linkCut = s.ofMessage<LinkCutDescription>(Wire.LinkCutDescriptionSchema, {
  takenAtMs: 'When the source was last known to have this state.',
  isExact: 'False for a source that makes no cuts, such as Apache Kafka.',
  leftOut: 'Up to 100 mirrors that the cut does not cover.',
});
const linkDescription = s.ofMessage<LinkDescription>(Wire.LinkDescriptionSchema, {
  id: 'Tells it apart from other links that have had its name. Not set if an earlier release created it.',
  state: s.noted(v.picklist(['active', 'paused', 'switched']), '`switched`: the whole link was promoted.'),
  configs: 'The keys that were set. A secret reads `[hidden]`.',
  findings,
  topics,
  cut: s.noted(v.optional(linkCut), 'The consistent cut to which a failover would return.'),
});
const linkList = v.object({ links: v.array(linkDescription) });
const linkCheck = s.ofMessage<LinkCheck>(Wire.LinkCheckSchema, { findings });

/** Reads the JSON body, but replaces validation errors with an example. The usual ones quote the bad value, which may be a secret. */
async function readSecretly<Shape extends v.GenericSchema>({ exchange }: ApiRequest<unknown>, shape: Shape, example: string) {
  try {
    return await readJson(exchange, shape);
  } catch (error) {
    if (!(error instanceof FlotillaError) || !/^The body is (?:not JSON|wrong)|^The body has the unknown/.test(error.message)) throw error;
    throw new FlotillaError('INVALID_REQUEST', `The body is wrong. Send JSON such as ${example}.`);
  }
}

const consumes = ['application/json'];
const CONFIGS = '"configs": {"bootstrap.servers": "kafka-1:9092"}';
const newLink = v.strictObject({ name: v.string(), configs: s.givenSettings });
const linkToCheck = v.strictObject({ configs: s.noted(v.optional(s.givenSettings), 'Default: those of the link that exists.') });
const linkChange = v.strictObject({ set: v.optional(s.givenSettings), remove: v.optional(s.listOf(v.string())) });
const switchBody = v.strictObject({
  topics: s.noted(v.optional(s.listOf(v.string())), 'Their names in this cluster. Default: all of the link.'),
  validateOnly: s.validateOnly,
});
const promoteBody = v.strictObject({
  ...switchBody.entries,
  abortTransactions: s.noted(v.optional(s.listOf(v.number())), 'The producers whose hanging transactions it may abort in the copy.'),
});

const failoverBody = v.strictObject({
  ...switchBody.entries,
  keepAll: s.noted(s.flag, 'Keeps all that was copied, instead of returning to the consistent cut.'),
});

const recordCount = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const expectedTopic = v.object({
  name: v.string(),
  topicId: v.string(),
  writtenHere: s.noted(recordCount, 'The records that were written in this cluster.'),
});
const discardChoices = v.strictObject({
  validateOnly: s.validateOnly,
  deleteTopics: s.noted(v.optional(s.listOf(v.string())), 'Topics that were created in this cluster, to be deleted too.'),
  keepOtherTopics: s.noted(v.optional(v.boolean()), 'Keeps all topics that were created in this cluster.'),
  maxRecords: s.noted(v.optional(recordCount), 'The most records that may be deleted although only this cluster has them.'),
  expected: s.noted(v.optional(s.listOf(expectedTopic)), 'The `topics` of a dry run. It refuses to delete more than those had.'),
});
const discardReport = v.object({
  hasLink: s.noted(v.boolean(), 'False if there is no such link, so that nothing is deleted.'),
  topics: v.array(
    v.object({
      ...expectedTopic.entries,
      kind: v.picklist(discardedTopicKinds),
      expiredAtSource: s.noted(v.number(), 'The copied records that the source has deleted since.'),
    }),
  ),
  groups: s.strings,
  queues: v.array(v.object({ topic: v.string(), group: v.string() })),
  acls: v.number(),
  findings,
});

function switchEndpoint(verb: keyof Pick<LinkAdmin, 'promote' | 'failover' | 'reverse'>, summary: string) {
  return endpoint({
    id: `${verb}Link`,
    method: 'POST',
    path: `/api/links/{link}/${verb}`,
    tag,
    summary,
    description: 'It waits for the partitions for a few seconds. Send it again until `isDone` is true.',
    input,
    body: { promote: promoteBody, failover: failoverBody, reverse: switchBody }[verb],
    response: s.ofMessage<SwitchReport>(Wire.SwitchReportSchema, { topics, findings }),
    otherStatuses: { 202: 'It is not done yet.' },
    handle: async ({ client, input, body, signal }) => {
      const waiting = new AbortController();
      const unfinished = Promise.withResolvers<SwitchReport>();
      const options = { ...body, signal: AbortSignal.any([signal, waiting.signal]), onProgress: unfinished.resolve };
      const report = await Promise.race([client.admin.links[verb](input.link, options), unfinished.promise]).finally(() => waiting.abort());
      return report.isDone ? report : new Content('application/json', `${JSON.stringify(report)}\n`, { status: 202 });
    },
  });
}

const verifiedPartition = s.ofMessage<VerifiedPartition>(VerifiedPartitionSchema, {
  state: v.picklist(verifiedPartitionStates),
  fromOffset: "The later of the two logs' starts.",
  toOffset: "The source's end when the verification began, or the offset of the promotion.",
  position: 'The offset that the comparison has reached.',
  records: 'The records that were compared and agree.',
  difference: 'The first difference, and what each side has there.',
  problem: 'Why it could not be compared, or why it waits.',
});

const verifyEndpoint = endpoint({
  id: 'verifyLink',
  method: 'POST',
  path: '/api/links/{link}/verify',
  tag,
  summary: 'Compare the mirrors with their source',
  description: 'It works for a few seconds. While the answer has a `cursor`, send the same request again with that cursor.',
  input,
  body: v.strictObject({
    topics: s.noted(v.optional(s.listOf(v.string())), 'Their names in this cluster. Default: all of the link.'),
    quick: s.noted(v.optional(v.boolean()), 'Compares only samples of the records.'),
    cursor: s.noted(v.optional(v.string()), 'That of the previous answer.'),
  }),
  response: s.ofMessage<VerifyReport>(Wire.VerifyReportSchema, {
    outcome: s.noted(v.picklist(verifyOutcomes), 'Only `equal` and `sampled` are a success.'),
    partitions: v.array(verifiedPartition),
    settings: 'The topics whose settings were compared.',
    groupOffsets: 'The committed offsets that were compared.',
    acls: 'The ACLs that were compared.',
    findings,
    cursor: 'Set until the verification is finished.',
  }),
  otherStatuses: { 202: 'It is not done yet.' },
  handle: async ({ client, input, body, signal }) => {
    const waiting = new AbortController();
    const unfinished = Promise.withResolvers<VerifyReport>();
    const onProgress = (report: VerifyReport) => {
      unfinished.resolve(report);
      waiting.abort();
    };
    const options = { ...body, signal: AbortSignal.any([signal, waiting.signal]), onProgress };
    const report = await Promise.race([unfinished.promise, client.admin.links.verify(input.link, options)]);
    return report.cursor === undefined ? report : new Content('application/json', `${JSON.stringify(report)}\n`, { status: 202 });
  },
});

export const linkEndpoints = [
  endpoint({
    id: 'listLinks',
    method: 'GET',
    path: '/api/links',
    tag,
    summary: 'Describe all links',
    response: linkList,
    handle: async ({ client, signal }) => ({ links: await client.admin.links.list({ signal }) }),
  }),
  endpoint({
    id: 'createLink',
    method: 'POST',
    path: '/api/links',
    tag,
    summary: 'Create a link and its mirrors',
    description: `The same request again changes nothing. ${WITH_SECRETS}`,
    body: newLink,
    consumes,
    response: linkCheck,
    status: 201,
    handle: async (request) => {
      const { name, configs } = await readSecretly(request, newLink, `{"name": "old", ${CONFIGS}}`);
      return request.client.admin.links.create(name, configs, { signal: request.signal });
    },
  }),
  endpoint({
    id: 'describeLink',
    method: 'GET',
    path: '/api/links/{link}',
    tag,
    summary: 'Describe a link, with the lag of each partition',
    input,
    response: linkDescription,
    handle: ({ client, input, signal }) => client.admin.links.describe(input.link, { signal }),
  }),
  endpoint({
    id: 'checkLink',
    method: 'POST',
    path: '/api/links/{link}/check',
    tag,
    summary: 'Read a source, and list what would not carry over',
    description: `It changes nothing. With settings, the link need not exist. ${WITH_SECRETS}`,
    input,
    body: linkToCheck,
    consumes,
    response: linkCheck,
    handle: async (request) => {
      const { configs } = await readSecretly(request, linkToCheck, `{${CONFIGS}}`);
      return request.client.admin.links.check(request.input.link, configs, { signal: request.signal });
    },
  }),
  endpoint({
    id: 'alterLink',
    method: 'PATCH',
    path: '/api/links/{link}',
    tag,
    summary: "Set and remove a link's settings",
    description: `\`cluster.link.paused\` pauses it. A change of the address or the login must give the secrets again. ${WITH_SECRETS}`,
    input,
    body: linkChange,
    consumes,
    handle: async (request) => {
      const change = await readSecretly(request, linkChange, '{"set": {"cluster.link.paused": true}, "remove": ["link.max.lag.ms"]}');
      return request.client.admin.links.alter(request.input.link, change, { signal: request.signal });
    },
  }),
  endpoint({
    id: 'deleteLink',
    method: 'DELETE',
    path: '/api/links/{link}',
    tag,
    summary: 'Delete a link that has no mirrors left',
    input,
    handle: ({ client, input, signal }) => client.admin.links.delete(input.link, { signal }),
  }),
  endpoint({
    id: 'discardLink',
    method: 'POST',
    path: '/api/links/{link}/discard',
    tag,
    summary: 'End a rehearsal: delete a link with its topics, groups, queues and ACLs',
    description: 'It refuses if a dry run has a finding of the severity `error`. If it is interrupted, send it again.',
    input,
    body: discardChoices,
    response: discardReport,
    handle: ({ client, input, body, signal }) => client.admin.links.discard(input.link, { ...body, signal }),
  }),
  verifyEndpoint,
  switchEndpoint('promote', 'Let mirrors take writes, once they have everything'),
  switchEndpoint('failover', 'Let mirrors take writes at once, without their source'),
  switchEndpoint('reverse', 'Make the topics that the source has copied from this cluster follow the source'),
];
