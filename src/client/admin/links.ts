/** Administers links, which copy the topics of another cluster with their offsets. */

import { create, type DescMethod, type MessageInitShape } from '@bufbuild/protobuf';
import { must } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { DiscardPlan, DiscardReport } from '../../contracts/link-discard.ts';
import type { VerifyReport } from '../../contracts/link-verification.ts';
import type { LinkCheck, LinkDescription, RolledBackRange, SwitchReport } from '../../contracts/links.ts';
import {
  DiscardPlanSchema,
  LinkCheckSchema,
  LinkDescriptionSchema,
  type LinkResponse,
  Links,
  SwitchMode,
  SwitchReportSchema,
  VerifyReportSchema,
} from '../../gen/flotilla/v1/link_pb.ts';
import { type CallOptions, callReads, fromWire, shareDeadline, withRetries } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { fetchMetadata } from '../cluster/each-broker.ts';
import { NO_TOPIC } from '../cluster/metadata-cache.ts';
import { callback, flag, integer, listOf, nonEmptyText, type OptionReaders, topicName } from '../options/values.ts';
import { names, readCall, settings } from './input.ts';
import { type DiscardOptions, type DiscardSteps, discardLink, discardReads } from './link-discard.ts';
import { plainOf } from './plain.ts';
import { listRolledBack } from './rolled-back.ts';

/** The default timeout of a call that reads the source cluster. */
const SOURCE_TIMEOUT_MS = 300_000;
const SWITCH_TIMEOUT_MS = 3_600_000;

/** A link's settings, with the keys of docs/reference/link-keys.md. Only `bootstrap.servers` is required. */
export type LinkConfigs = Readonly<Record<string, string | number | boolean>>;

export interface LinkChange {
  readonly set?: LinkConfigs | undefined;
  readonly remove?: readonly string[] | undefined;
}

/** The options of `promote`, `failover` and `reverse`, which switch the cluster in which a link's topics take writes. */
export interface SwitchOptions extends CallOptions {
  /** The topics to promote, fail over or reverse, by their names in this cluster. Default: all topics of the link. */
  readonly topics?: readonly string[] | undefined;
  /** If true, the call only checks and reports. It changes nothing, and does not wait for the mirrored topics to catch up. */
  readonly validateOnly?: boolean | undefined;
  /** The timeout of the whole operation, including all waiting, in milliseconds. Default: one hour. */
  readonly timeoutMs?: number | undefined;
  /** Called every few seconds while the call waits. */
  readonly onProgress?: ((report: SwitchReport) => void) | undefined;
}

/** The options of `failover`. */
export interface FailoverOptions extends SwitchOptions {
  /**
   * Keeps all that was copied, instead of returning to the link's consistent cut. Transactions may then be split, and applications may
   * count records twice. Default: false.
   */
  readonly keepAll?: boolean | undefined;
}

/** The options of `promote`. */
export interface PromoteOptions extends SwitchOptions {
  /**
   * The ids of the source's producers whose open transactions the promotion may abort in the copy. Use it for transactions that hang.
   * Default: none, so that any open transaction stops the promotion.
   */
  readonly abortTransactions?: readonly number[] | undefined;
}

/** The options of {@link LinkAdmin.verify}. */
export interface VerifyOptions extends CallOptions {
  /** The topics to compare, by their names in this cluster. Default: all topics of the link. */
  readonly topics?: readonly string[] | undefined;
  /** If true, only samples of each partition's records are compared. Default: false. */
  readonly quick?: boolean | undefined;
  /** The `cursor` of an unfinished report, to continue that verification. `topics` and `quick` must be the same as then. */
  readonly cursor?: string | undefined;
  /** The timeout of the whole verification, in milliseconds. Default: none, but each of its steps has five minutes. */
  readonly timeoutMs?: number | undefined;
  /** Called every few seconds with the unfinished report. */
  readonly onProgress?: ((report: VerifyReport) => void) | undefined;
}

const verifyReads: OptionReaders<VerifyOptions> = { ...callReads, topics: names, quick: flag, cursor: nonEmptyText, onProgress: callback };
const changeReads: OptionReaders<LinkChange> = { set: settings, remove: names };
const switchReads: OptionReaders<SwitchOptions> = { ...callReads, topics: names, validateOnly: flag, onProgress: callback };
const failoverReads: OptionReaders<FailoverOptions> = { ...switchReads, keepAll: flag };
const promoteReads: OptionReaders<PromoteOptions> = {
  ...switchReads,
  abortTransactions: listOf(integer(0, Number.MAX_SAFE_INTEGER), 'producer ids'),
};

/**
 * Manages links, which copy another cluster's topics. Every call needs the right to alter the cluster. A call that names a link throws
 * RESOURCE_NOT_FOUND if there is none. A call that reads the source has five minutes by default, and throws LINK_SOURCE_FAILED if the
 * source cannot be reached or refuses.
 */
export class LinkAdmin {
  readonly #cluster: Cluster;
  readonly #readers: Pick<DiscardSteps, 'groups' | 'queues'>;

  /** @internal use {@link Admin.links} */
  constructor(cluster: Cluster, readers: Pick<DiscardSteps, 'groups' | 'queues'>) {
    this.#readers = readers;
    this.#cluster = cluster;
  }

  /**
   * Reads a source cluster, and lists what a link could not copy. It changes nothing. Without `configs`, it checks the existing link.
   * @throws INVALID_CONFIG
   */
  async check(name: string, configs?: LinkConfigs, options?: CallOptions): Promise<LinkCheck> {
    const request = { name: nonEmptyText(name, 'name'), configs: settings(configs ?? {}, 'configs') };
    const { check } = await this.#callSource(Links.method.checkLink, request, this.#read('check', options));
    return plainOf<LinkCheck>(LinkCheckSchema, must(check, 'a check has its result'));
  }

  /**
   * Creates a link, and resolves with its check once the mirror topics exist. The same call again changes nothing.
   * @throws INVALID_CONFIG, INVALID_REQUEST (a different link has the name)
   */
  async create(name: string, configs: LinkConfigs, options?: CallOptions): Promise<LinkCheck> {
    const request = { name: nonEmptyText(name, 'name'), configs: settings(configs, 'configs') };
    const { check } = await this.#callSource(Links.method.createLink, request, this.#read('create', options));
    return plainOf<LinkCheck>(LinkCheckSchema, must(check, 'a check has its result'));
  }

  /**
   * Changes a link's settings. Set `cluster.link.paused` to pause it. A change of the address or the login must give the secrets again.
   * @throws INVALID_CONFIG
   */
  async alter(name: string, change: LinkChange, options?: CallOptions): Promise<void> {
    const { set = {}, remove = [] } = readCall(this.#cluster.observer, 'links.alter', change, changeReads);
    const request = { name: nonEmptyText(name, 'name'), set: settings(set, 'set'), remove: [...remove] };
    await this.#callSource(Links.method.alterLink, request, this.#read('alter', options));
  }

  /**
   * Deletes a link. Its promoted topics stay.
   * @throws INVALID_REQUEST (it still has mirrors)
   */
  async delete(name: string, options?: CallOptions): Promise<void> {
    await this.#call(Links.method.deleteLink, { name: nonEmptyText(name, 'name') }, this.#read('delete', options));
  }

  /**
   * Ends a rehearsal: deletes a link with its topics, their groups and queues, and the ACLs that it has copied. It needs the rights to
   * delete those. A second call continues an interrupted one. If there is no such link, it resolves with `hasLink: false`.
   * @throws INVALID_REQUEST (the topics are in use, or may hold the only copy of records that are not a test's; nothing is deleted then)
   */
  async discard(name: string, given?: DiscardOptions): Promise<DiscardReport> {
    const options = readCall(this.#cluster.observer, 'links.discard', given, discardReads);
    const { deleteTopics = [], keepOtherTopics: keepsOtherTopics = false, maxRecords, signal, timeoutMs = SOURCE_TIMEOUT_MS } = options;
    const choices = { name: nonEmptyText(name, 'name'), deleteTopics: [...deleteTopics], keepsOtherTopics, maxRecords };
    const left = shareDeadline(this.#cluster, { signal, timeoutMs });
    const send: DiscardSteps['send'] = async (validateOnly, topics) => {
      const request = { ...choices, validateOnly, expected: topics && { topics: [...topics] } };
      const { discarded } = await this.#callSource(Links.method.discardLink, request, left());
      return plainOf<DiscardPlan>(DiscardPlanSchema, must(discarded, 'a discard has its plan'));
    };
    return discardLink({ ...this.#readers, send, left }, options);
  }

  /** Describes all links, sorted by name. It works even if their source clusters cannot be reached. */
  async list(options?: CallOptions): Promise<LinkDescription[]> {
    return (await this.#call(Links.method.describeLinks, {}, this.#read('list', options))).links.map((link) =>
      plainOf<LinkDescription>(LinkDescriptionSchema, link),
    );
  }

  /** Describes a link, with the lag of each partition. It works even if the source cluster cannot be reached. */
  async describe(name: string, options?: CallOptions): Promise<LinkDescription> {
    const { links } = await this.#call(Links.method.describeLinks, { name: nonEmptyText(name, 'name') }, this.#read('describe', options));
    return plainOf<LinkDescription>(LinkDescriptionSchema, must(links[0], 'the link is described'));
  }

  /**
   * Compares the link's topics with their source: the records, the settings, the groups' offsets, the ACLs and the schemas. It resolves
   * also if they differ, so check the report's `outcome`.
   * @throws INVALID_REQUEST (a wrong cursor), REQUEST_TIMED_OUT
   */
  async verify(name: string, options?: VerifyOptions): Promise<VerifyReport> {
    const given = readCall(this.#cluster.observer, 'links.verify', options, verifyReads);
    const { topics, quick = false, onProgress, signal, timeoutMs = Number.POSITIVE_INFINITY } = given;
    if (topics?.length === 0) throw new FlotillaError('INVALID_REQUEST', 'topics is empty. Name some, or leave it out to verify all.');
    const request = { link: nonEmptyText(name, 'name'), topics: [...(topics ?? [])], isQuick: quick };
    const { environment } = this.#cluster;
    const deadlineMs = environment.monotonicMs() + timeoutMs;
    let cursor = given.cursor ?? '';
    for (let leftMs = timeoutMs; leftMs > 0; leftMs = deadlineMs - environment.monotonicMs()) {
      const limits = { signal, timeoutMs: Math.min(SOURCE_TIMEOUT_MS, leftMs) };
      const { verification } = await this.#callSource(Links.method.verifyLink, { ...request, cursor }, limits);
      const report = plainOf<VerifyReport>(VerifyReportSchema, must(verification, 'a verification has its report'));
      if (report.cursor === undefined) return report;
      onProgress?.(report);
      cursor = report.cursor;
    }
    throw new FlotillaError('REQUEST_TIMED_OUT', `The link ${name} was not verified in ${timeoutMs} ms. Allow more time, or use quick.`);
  }

  /**
   * Waits until the mirrors have all records and their groups' offsets, and lets them take writes. A second call resumes the first.
   * @throws INVALID_REQUEST (the message lists all obstacles, such as writes at the source; nothing is promoted then)
   */
  promote(name: string, options?: PromoteOptions): Promise<SwitchReport> {
    return this.#switch('promote', SwitchMode.PROMOTE, name, options);
  }

  /**
   * Makes the link's mirrored topics writable at once, without contacting the source cluster. Transactions and groups' offsets go back to
   * the link's consistent cut. The report says which records may be missing. A second call resumes an interrupted one.
   * @throws INVALID_REQUEST (the groups' coordinators are not available; nothing is failed over then)
   */
  failover(name: string, options?: FailoverOptions): Promise<SwitchReport> {
    return this.#switch('failover', SwitchMode.FAILOVER, name, options);
  }

  /**
   * Lists the records of a partition that a failover to a cut has turned into aborted ones, in the order of their offsets. A consumer with
   * `read_uncommitted` can read them.
   * @throws UNKNOWN_TOPIC_OR_PARTITION
   */
  rolledBack(topic: string, partition: number, options?: CallOptions): Promise<RolledBackRange[]> {
    const number = integer(0, 2 ** 31 - 1)(partition, 'partition');
    return listRolledBack(this.#cluster, topicName(topic, 'topic'), number, this.#read('rolledBack', options));
  }

  /**
   * Reverses the direction of copying. It applies to the topics of this cluster that the link's source cluster mirrors, or has mirrored.
   * They become mirrors of that source, and accept no more writes here. A topic that has records which the source lacks keeps them, and is
   * reported as `diverged`.
   * @throws INVALID_REQUEST (the source is not a Flotilla cluster)
   */
  reverse(name: string, options?: SwitchOptions): Promise<SwitchReport> {
    return this.#switch('reverse', SwitchMode.REVERSE, name, options);
  }

  async #switch(call: string, mode: SwitchMode, name: string, given: SwitchOptions | undefined): Promise<SwitchReport> {
    const reads = mode === SwitchMode.PROMOTE ? promoteReads : mode === SwitchMode.FAILOVER ? failoverReads : switchReads;
    const options: PromoteOptions & FailoverOptions = readCall<SwitchOptions>(this.#cluster.observer, `links.${call}`, given, reads);
    const abortTransactions = [...(options.abortTransactions ?? [])];
    const { topics, validateOnly = false, keepAll = false, onProgress, signal, timeoutMs = SWITCH_TIMEOUT_MS } = options;
    if (topics?.length === 0) throw new FlotillaError('INVALID_REQUEST', 'topics is empty. Name some, or leave it out to switch all.');
    const request = { link: nonEmptyText(name, 'name'), mode, topics: [...(topics ?? [])], validateOnly, keepAll, abortTransactions };
    const { environment } = this.#cluster;
    const deadlineMs = environment.monotonicMs() + timeoutMs;
    const late = (cause?: FlotillaError) =>
      new FlotillaError('REQUEST_TIMED_OUT', `The mirrors of ${name} have not all switched in ${timeoutMs} ms. Try ${call} again.`, {
        cause,
      });
    for (;;) {
      const left = { signal, timeoutMs: Math.min(SOURCE_TIMEOUT_MS, deadlineMs - environment.monotonicMs()) };
      const { switchMirrors } = Links.method;
      const answer =
        mode === SwitchMode.FAILOVER ? this.#call(switchMirrors, request, left) : this.#callSource(switchMirrors, request, left);
      // If the overall deadline passes during this call, report that the whole operation timed out, not just the call. That is the usual
      // case, because a broker holds each call for seconds.
      const response = await answer.catch((error: unknown) => {
        const isLate = error instanceof FlotillaError && error.code === 'REQUEST_TIMED_OUT' && environment.monotonicMs() >= deadlineMs;
        throw isLate ? late(error) : error;
      });
      const report = plainOf<SwitchReport>(SwitchReportSchema, must(response.report, 'a switch has its report'));
      if (report.isDone || validateOnly) return report;
      onProgress?.(report);
      if (environment.monotonicMs() >= deadlineMs) throw late();
    }
  }

  #read(call: string, options: CallOptions | undefined): CallOptions {
    return readCall(this.#cluster.observer, `links.${call}`, options, callReads);
  }

  /** Makes a call that reads the source cluster. One attempt gets the whole timeout, so it first finds a broker that responds. */
  async #callSource<M extends DescMethod>(method: M, request: MessageInitShape<M['input']>, options: CallOptions): Promise<LinkResponse> {
    const left = shareDeadline(this.#cluster, { ...options, timeoutMs: options.timeoutMs ?? SOURCE_TIMEOUT_MS });
    await fetchMetadata(this.#cluster, [NO_TOPIC], left());
    return this.#call(method, request, left(), () => Math.ceil(Math.min(left().timeoutMs ?? 0, SOURCE_TIMEOUT_MS)));
  }

  #call<M extends DescMethod>(method: M, fields: MessageInitShape<M['input']>, options: CallOptions, attemptMs?: () => number) {
    const cluster = this.#cluster;
    const request = create<M['input']>(method.input, fields);
    return withRetries(cluster, options, async (address, usualMs, signal) => {
      const limits = { timeoutMs: attemptMs?.() ?? usualMs, signal };
      const response = (await cluster.channels.get(address).unary(method, request, limits)) as unknown as LinkResponse;
      if (response.error !== undefined) throw fromWire(response.error);
      cluster.metadata.changed(response.metadataIndex);
      return response;
    });
  }
}
