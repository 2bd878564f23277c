/**
 * Keeps a broker from working in a cluster below the lowest feature level that this release supports, the floor (ADR 60). Such a cluster
 * either still runs an earlier release, or is about to be migrated by its controller (controller/migration.ts).
 */
import type { Environment, Logger } from '../../base/environment.ts';
import type { ClusterId, DirectoryId } from '../../base/ids.ts';
import { withTimeout } from '../../base/timeout.ts';
import { MetadataFollower } from '../../controller/follow.ts';
import type { DirectoryIdentity } from '../../controller/formation.ts';
import { cannotJoinError, runsEarlierRelease } from '../../controller/migration.ts';
import { emptyImage } from '../../metadata/apply.ts';
import { difference } from '../../metadata/difference.ts';
import { isBelowFloor, MIN_FEATURE_LEVEL } from '../../metadata/feature-levels.ts';
import type { MetadataImage, MetadataView } from '../../metadata/image.ts';
import { MetadataStore } from '../../metadata/view.ts';
import type { Connect } from '../../rpc/types.ts';
import type { BrokerConfig } from '../config/config.ts';
import { until } from '../time/image-wait.ts';
import { configuredAddresses } from './controllers.ts';
import { identify } from './identify.ts';

/** Every start waits this long for a broker that is unreachable, so it is short. */
const PROBE_TIMEOUT_MS = 1_000;
/** How long a starting broker reads another broker's metadata to find the feature level. */
const READ_TIMEOUT_MS = 5_000;

export interface FloorCheckOptions {
  readonly config: BrokerConfig;
  readonly environment: Environment;
  readonly log: Logger;
  readonly connect: Connect;
}

/**
 * Refuses to start beside an earlier release in a cluster below the floor. It writes nothing. The level comes from the other brokers,
 * because this directory's metadata may be missing or stale. `stored` is the directory's identity, if it has one.
 *
 * An earlier release that does not answer now is caught later: by the controller before it migrates, or when it registers this broker.
 * @throws UNSUPPORTED_VERSION, which says how to upgrade.
 */
export async function checkCanJoin(
  options: FloorCheckOptions,
  stored: { readonly directoryId: DirectoryId; readonly clusterId?: ClusterId } | undefined,
): Promise<void> {
  const { config, connect } = options;
  const requester = { brokerId: config.nodeId, directoryId: stored?.directoryId ?? ('' as DirectoryId) };
  const peers: { address: string; clusterId: ClusterId; answer: DirectoryIdentity }[] = [];
  const probe = async (address: string) => {
    const answer = await identify(connect, address, requester, PROBE_TIMEOUT_MS).catch(() => undefined);
    if (answer?.cluster === undefined) return;
    const { clusterId } = answer.cluster;
    // Ignore other clusters, such as the original of a copy. An empty directory would join any.
    if (clusterId === (stored?.clusterId ?? clusterId)) peers.push({ address, clusterId, answer });
  };
  await Promise.all(configuredAddresses(config).map(probe));
  const earlier = peers.find(({ answer }) => runsEarlierRelease(answer));
  if (earlier === undefined) return;
  // Take the highest, because a broker that has just started may be behind.
  const levels = await Promise.all(peers.map(({ address, clusterId }) => fetchFeatureLevel(options, address, clusterId)));
  const featureLevel = Math.max(...levels);
  if (isBelowFloor({ featureLevel })) throw cannotJoinError(`Broker ${earlier.answer.brokerId}`, featureLevel);
}

/** Reads a broker's metadata until it is whole or has reached the floor, and returns its feature level. Returns 0 if that fails. */
async function fetchFeatureLevel(options: FloorCheckOptions, address: string, clusterId: ClusterId): Promise<number> {
  const { config, connect, environment, log } = options;
  const metadata = new MetadataStore();
  const unreadable = new AbortController();
  const follower = new MetadataFollower({
    brokerId: config.nodeId,
    clusterId,
    addresses: () => [address],
    connect,
    metadata,
    environment,
    logger: log,
    failed: () => unreadable.abort(),
  });
  const isKnown = (image: MetadataImage) => hasReachedFloor(image) || (image.index > 0 && image.index >= follower.commitIndex);
  follower.start();
  try {
    await withTimeout(environment, READ_TIMEOUT_MS, unreadable.signal, 'reading the feature level', (signal) =>
      until(metadata, isKnown, signal),
    );
    return metadata.image.featureLevel;
  } catch {
    return 0;
  } finally {
    follower.stop();
  }
}

/**
 * Returns a view of the metadata that is empty until it has reached the floor. The broker opens its partitions from this view, so it
 * writes none of this release's formats to their logs before the migration is committed.
 */
export function fromFloor(metadata: MetadataView): MetadataView {
  return {
    get image() {
      return hasReachedFloor(metadata.image) ? metadata.image : emptyImage;
    },
    subscribe(subscriber) {
      let hasBegun = false;
      return metadata.subscribe((delta) => {
        if (hasBegun) return subscriber(delta);
        hasBegun = hasReachedFloor(delta.image);
        if (hasBegun) subscriber(difference(emptyImage, delta.image));
      });
    },
    reached: (index, signal) => metadata.reached(index, signal),
  };
}

function hasReachedFloor({ featureLevel }: MetadataImage): boolean {
  return featureLevel >= MIN_FEATURE_LEVEL;
}
