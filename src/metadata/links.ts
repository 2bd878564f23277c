/**
 * The links through which this cluster copies others, and the topics that are mirrors (ADR 50). They are stored from feature level 16.
 * The flags 64 and 128 are set from level 17, and a record that has one of them has version 1.
 */
import {
  array,
  converted,
  ids,
  type Layout,
  type RecordOf,
  record,
  settings,
  string,
  struct,
  u8,
  uuid,
  type ValueOf,
  varint,
} from '../rsm/layout.ts';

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

const linkIdentity = struct({
  /** 32 random hex digits. */
  id: uuid,
  /** The cluster's next replica id when the link was created. A topic that has a replica with a lower id is older than the link. */
  firstReplicaId: varint,
});
/** What tells a link apart from the earlier and later links of the same name. It never changes. */
export type LinkIdentity = ValueOf<typeof linkIdentity>;

const topicAncestor = struct({
  clusterId: string,
  /** Empty if that cluster is older than Kafka 2.8. */
  topicId: string,
});
const topicAncestors = array(topicAncestor);
/** A topic in another cluster of which a mirror's source is itself a copy. */
export type TopicAncestor = ValueOf<typeof topicAncestor>;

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

const linkHead = struct({ name: string, sourceClusterId: string, flags: u8, configs: settings });

/** The head, and the identity if its flag is set. */
const storedLink: Layout<LinkImage> = {
  minBytes: linkHead.minBytes,
  write(w, { identity, isSwitched, ...head }) {
    const flags = (isSwitched ? IS_SWITCHED : 0) | (identity === undefined ? 0 : HAS_IDENTITY);
    linkHead.write(w, { ...head, flags });
    if (identity !== undefined) linkIdentity.write(w, identity);
  },
  read(r) {
    const { flags, configs, ...head } = linkHead.read(r);
    const link = { ...head, isSwitched: (flags & IS_SWITCHED) !== 0, configs };
    return (flags & HAS_IDENTITY) === 0 ? link : { ...link, identity: linkIdentity.read(r) };
  },
};

/** `kind` is 0 for a planned promotion, 1 for a failover, and from feature level 17, 2 for a failover to a cut. */
const storedPromotion = converted(
  struct({ partitions: varint, atMs: varint, kind: u8 }),
  ({ partitions, atMs, isFailover, isAtCut }: Promotion) => ({ partitions, atMs, kind: isAtCut ? FAILOVER_TO_CUT : Number(isFailover) }),
  ({ partitions, atMs, kind }): Promotion => ({
    partitions,
    atMs,
    isFailover: kind > 0,
    ...(kind === FAILOVER_TO_CUT && { isAtCut: true }),
  }),
);

const mirrorHead = struct({
  link: string,
  sourceClusterId: string,
  sourceName: string,
  sourceTopicId: string,
  generation: varint,
  sinceMs: varint,
  flags: u8,
});

/** The head, and then the link's id, the ancestors and the promotion, each if its flag is set. */
export const storedMirror: Layout<MirrorImage> = {
  minBytes: mirrorHead.minBytes,
  write(w, { isReversed, linkId, ancestors, promotion, ...head }) {
    const lineage = (linkId === undefined ? 0 : HAS_LINK_ID) | (ancestors === undefined ? 0 : HAS_ANCESTORS);
    const flags = (isReversed ? IS_REVERSED : 0) | (promotion === undefined ? 0 : IS_PROMOTED) | lineage;
    mirrorHead.write(w, { ...head, flags });
    if (linkId !== undefined) w.uuid(linkId);
    if (ancestors !== undefined) topicAncestors.write(w, ancestors);
    if (promotion !== undefined) storedPromotion.write(w, promotion);
  },
  read(r) {
    const { flags, ...head } = mirrorHead.read(r);
    return {
      ...head,
      isReversed: (flags & IS_REVERSED) !== 0,
      ...((flags & HAS_LINK_ID) !== 0 && { linkId: r.uuid() }),
      ...((flags & HAS_ANCESTORS) !== 0 && { ancestors: topicAncestors.read(r) }),
      ...((flags & IS_PROMOTED) !== 0 && { promotion: storedPromotion.read(r) }),
    };
  },
};

export const linkRecords = {
  /** Replaces the link with that name. */
  setLink: record(52, { link: storedLink }),
  /** The ACLs that the link has copied (security-records.ts) stay, and lose their mark. */
  removeLink: record(53, { name: string }),
  /** For a new mirror, it follows the topic's createTopic in the same entry. */
  topicMirror: record(54, { topicId: ids.topic, mirror: storedMirror }),
};
export type LinkRecord = RecordOf<typeof linkRecords, 'setLink' | 'removeLink'>;

/** Whether the record has fields that only its version 1 can hold. */
export function needsVersion1(record: RecordOf<typeof linkRecords>): boolean {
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

/** The links' part of a checkpoint, sorted by name. */
export const storedLinks = converted(
  array(storedLink),
  (links: Links | undefined) => [...(links?.values() ?? [])].sort((a, b) => (a.name < b.name ? -1 : 1)),
  (links) => (links.length === 0 ? undefined : new Map(links.map((link) => [link.name, link]))),
);
