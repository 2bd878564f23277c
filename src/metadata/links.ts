/**
 * The links through which this cluster copies others, and the topics that are mirrors (ADR 50). From feature level 16:
 *
 *   type  record       body
 *   52    setLink      link. It replaces the link with that name.
 *   53    removeLink   string name. The ACLs that the link has copied (security-records.ts) stay, and lose their mark.
 *   54    topicMirror  uuid topicId, mirror. For a new mirror, it follows the topic's createTopic in the same entry.
 *
 *   link       string name, string sourceClusterId, u8 flags (1 isSwitched, 128 it has an identity), strings configs, [identity]
 *   identity   uuid id, varint firstReplicaId
 *   mirror     string link, string sourceClusterId, string sourceName, string sourceTopicId, varint generation, varint sinceMs,
 *              u8 flags (1 isReversed, 2 it has a promotion, 64 it has a linkId, 128 it has ancestors), [uuid linkId], [ancestors],
 *              [promotion]
 *   ancestors  varint count, for each: string clusterId, string topicId
 *   promotion  varint partitions, varint atMs, u8 kind (0 planned, 1 failover, and from feature level 17: 2 failover to a cut)
 *
 * The flags 64 and 128 are set from feature level 17, and a record that has one of them has version 1.
 *
 * A checkpoint ends with varint links, and each by its name.
 */
import type { TopicId } from '../base/ids.ts';
import type { BodyCodecs, ByteReader, ByteWriter } from '../rsm/codec.ts';

const IS_REVERSED = 1;
const IS_PROMOTED = 2;
const HAS_LINK_ID = 64;
const HAS_ANCESTORS = 128;

const IS_SWITCHED = 1;
const HAS_IDENTITY = 128;

const FAILOVER_TO_CUT = 2;

const SECRET_KEY = /password|secret|jaas\.config|keystore\.key$|token$|user\.info$/;
export const HIDDEN_SECRET = '[hidden]';

export interface LinkImage {
  readonly name: string;
  /** Not set for a link that was created below feature level 17. */
  readonly identity?: LinkIdentity;
  /** The id of the source cluster. The link refuses to copy from a cluster with another id. */
  readonly sourceClusterId: string;
  /**
   * True once the whole link has been promoted, which means that its topics take writes in this cluster. The link then copies no more
   * topics or ACLs.
   */
  readonly isSwitched: boolean;
  /** The link's settings, which may hold secrets. Show them only through {@link withoutLinkSecrets}. */
  readonly configs: ReadonlyMap<string, string>;
}

/** What tells a link apart from the earlier and later links of the same name. It never changes. */
export interface LinkIdentity {
  /** 32 random hex digits. */
  readonly id: string;
  /** The cluster's next replica id when the link was created. A topic that has a replica with a lower id is older than the link. */
  readonly firstReplicaId: number;
}

/** A topic of some cluster, identified by ids. */
export interface TopicAncestor {
  readonly clusterId: string;
  /** Empty if that cluster is older than Kafka 2.8. */
  readonly topicId: string;
}

/** The cluster's links, by name. */
export type Links = ReadonlyMap<string, LinkImage>;

/**
 * The desired state of a mirror topic, which is a copy of a topic in another cluster. Each partition's own log records how far that
 * partition has come (queue/mirror.ts).
 */
export interface MirrorImage {
  /**
   * The name of the link that copies the topic. A promoted topic can outlive its link, and then gets a name here that no link can have
   * (src/features/links/controller/ownership.ts).
   */
  readonly link: string;
  /** The id of that link, if it has one. */
  readonly linkId?: string;
  /** The topics in further clusters of which the source's topic is a copy, the nearest first. Not set if none is known. */
  readonly ancestors?: readonly TopicAncestor[];
  readonly sourceClusterId: string;
  readonly sourceName: string;
  /** The topic's id at the source, as 32 hex digits. Empty if the source is older than Kafka 2.8. */
  readonly sourceTopicId: string;
  /** Counts how often the topic has become a mirror. */
  readonly generation: number;
  /** When the topic last became a mirror, in milliseconds since the epoch by the controller's clock. */
  readonly sinceMs: number;
  /**
   * True if the topic became a mirror because the direction of copying was reversed: this topic took the writes before, and its current
   * source began as its mirror.
   */
  readonly isReversed: boolean;
  /** Set once a promotion or a failover has decided that the topic takes writes. */
  readonly promotion?: Promotion;
}

/** Records that a mirror topic stopped following its source cluster and began to take writes, either as planned or by a failover. */
export interface Promotion {
  /** The number of partitions at the promotion. Partitions that were added later have never been mirrors. */
  readonly partitions: number;
  /** In milliseconds since the epoch, by the controller's clock. */
  readonly atMs: number;
  readonly isFailover: boolean;
  /** Set for a failover that returns to the topic's consistent cut (link-cuts.ts). */
  readonly isAtCut?: true;
}

/** A metadata record that sets a topic's mirror state. */
export interface TopicMirrorRecord {
  readonly type: 'topicMirror';
  readonly topicId: TopicId;
  readonly mirror: MirrorImage;
}

export type LinkRecord = { readonly type: 'setLink'; readonly link: LinkImage } | { readonly type: 'removeLink'; readonly name: string };

export const linkBodies: BodyCodecs<LinkRecord | TopicMirrorRecord> = {
  setLink: { number: 52, write: (w, r) => writeLink(w, r.link), read: (r) => ({ type: 'setLink', link: readLink(r) }) },
  removeLink: { number: 53, write: (w, r) => w.string(r.name), read: (r) => ({ type: 'removeLink', name: r.string() }) },
  topicMirror: {
    number: 54,
    write: (w, r) => writeMirror(w.uuid(r.topicId), r.mirror),
    read: (r) => ({ type: 'topicMirror', topicId: r.uuid() as TopicId, mirror: readMirror(r) }),
  },
};

/** Whether the record has fields that only its version 1 can hold. */
export function needsVersion1(record: LinkRecord | TopicMirrorRecord): boolean {
  if (record.type === 'setLink') return record.link.identity !== undefined;
  return record.type === 'topicMirror' && (record.mirror.linkId !== undefined || record.mirror.ancestors !== undefined);
}

export function isSecretLinkKey(key: string): boolean {
  return SECRET_KEY.test(key);
}

export function withoutLinkSecrets(configs: LinkImage['configs']): Map<string, string> {
  return new Map(Array.from(configs, ([key, value]) => [key, isSecretLinkKey(key) ? HIDDEN_SECRET : value]));
}

/** Whether the topic still follows its source. */
export function isMirroring<T extends { readonly mirror?: MirrorImage | undefined }>(
  topic: T | undefined,
): topic is T & { readonly mirror: MirrorImage } {
  return topic?.mirror !== undefined && topic.mirror.promotion === undefined;
}

/** When a topic stopped following its source. Infinity while it follows, and 0 if it never has. */
export function mirroredUntilMs(mirror: MirrorImage | undefined): number {
  return mirror === undefined ? 0 : (mirror.promotion?.atMs ?? Number.POSITIVE_INFINITY);
}

/**
 * Returns the topic's mirror state for one of its partitions. Undefined if the topic is no mirror, or the partition was added after the
 * topic stopped being one.
 */
export function mirrorOf({ mirror }: { readonly mirror?: MirrorImage }, partition: number): MirrorImage | undefined {
  return partition < (mirror?.promotion?.partitions ?? Number.POSITIVE_INFINITY) ? mirror : undefined;
}

/** Whether two images of a topic's mirror are the same for its partitions, which depend on the link, the generation and the promotion. */
export function sameMirror(a: MirrorImage | undefined, b: MirrorImage | undefined): boolean {
  return a?.link === b?.link && a?.generation === b?.generation && a?.promotion?.atMs === b?.promotion?.atMs;
}

export function applyLinkRecord(before: Links | undefined, record: LinkRecord): Links | undefined {
  const links = new Map(before);
  if (record.type === 'setLink') links.set(record.link.name, record.link);
  else links.delete(record.name);
  return links.size === 0 ? undefined : links;
}

export function writeLinks(w: ByteWriter, links: Links = new Map()): void {
  w.varint(links.size);
  for (const link of [...links.values()].sort((a, b) => (a.name < b.name ? -1 : 1))) writeLink(w, link);
}

export function readLinks(r: ByteReader): Links | undefined {
  const links = Array.from({ length: r.count(4) }, () => readLink(r));
  return links.length === 0 ? undefined : new Map(links.map((link) => [link.name, link]));
}

export function writeMirror(w: ByteWriter, mirror: MirrorImage): void {
  const { link, sourceClusterId, sourceName, sourceTopicId, generation, sinceMs, isReversed, promotion } = mirror;
  w.string(link).string(sourceClusterId).string(sourceName).string(sourceTopicId).varint(generation).varint(sinceMs);
  w.u8((isReversed ? IS_REVERSED : 0) | (promotion === undefined ? 0 : IS_PROMOTED) | lineageFlags(mirror));
  writeLineage(w, mirror);
  if (promotion !== undefined) w.varint(promotion.partitions).varint(promotion.atMs).u8(kindOf(promotion));
}

export function readMirror(r: ByteReader): MirrorImage {
  const names = { link: r.string(), sourceClusterId: r.string(), sourceName: r.string(), sourceTopicId: r.string() };
  const generation = r.varint();
  const sinceMs = r.varint();
  const flags = r.u8();
  const mirror = { ...names, generation, sinceMs, isReversed: (flags & IS_REVERSED) !== 0, ...readLineage(r, flags) };
  if ((flags & IS_PROMOTED) === 0) return mirror;
  return { ...mirror, promotion: readPromotion(r) };
}

function kindOf({ isFailover, isAtCut }: Promotion): number {
  return isAtCut ? FAILOVER_TO_CUT : Number(isFailover);
}

function readPromotion(r: ByteReader): Promotion {
  const partitions = r.varint();
  const atMs = r.varint();
  const kind = r.u8();
  return { partitions, atMs, isFailover: kind > 0, ...(kind === FAILOVER_TO_CUT && { isAtCut: true }) };
}

/** Which link a mirror belongs to, and where its records come from. */
type Lineage = Pick<MirrorImage, 'linkId' | 'ancestors'>;

function lineageFlags({ linkId, ancestors }: Lineage): number {
  return (linkId === undefined ? 0 : HAS_LINK_ID) | (ancestors === undefined ? 0 : HAS_ANCESTORS);
}

function writeLineage(w: ByteWriter, { linkId, ancestors }: Lineage): void {
  if (linkId !== undefined) w.uuid(linkId);
  if (ancestors === undefined) return;
  w.varint(ancestors.length);
  for (const { clusterId, topicId } of ancestors) w.string(clusterId).string(topicId);
}

function readLineage(r: ByteReader, flags: number): Lineage {
  const ofLink = (flags & HAS_LINK_ID) === 0 ? {} : { linkId: r.uuid() };
  if ((flags & HAS_ANCESTORS) === 0) return ofLink;
  return { ...ofLink, ancestors: Array.from({ length: r.count(2) }, () => ({ clusterId: r.string(), topicId: r.string() })) };
}

function writeLink(w: ByteWriter, { name, identity, sourceClusterId, isSwitched, configs }: LinkImage): void {
  const flags = (isSwitched ? IS_SWITCHED : 0) | (identity === undefined ? 0 : HAS_IDENTITY);
  w.string(name).string(sourceClusterId).u8(flags).strings(configs);
  if (identity !== undefined) w.uuid(identity.id).varint(identity.firstReplicaId);
}

function readLink(r: ByteReader): LinkImage {
  const names = { name: r.string(), sourceClusterId: r.string() };
  const flags = r.u8();
  const link = { ...names, isSwitched: (flags & IS_SWITCHED) !== 0, configs: r.strings() };
  return (flags & HAS_IDENTITY) === 0 ? link : { ...link, identity: { id: r.uuid(), firstReplicaId: r.varint() } };
}
