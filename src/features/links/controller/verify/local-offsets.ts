/** Reads the committed offsets that this cluster's groups have in some topics. */
import { FlotillaError } from '../../../../base/errors.ts';
import { OFFSETS_TOPIC } from '../../../../base/internal-topics.ts';
import { pause } from '../../../../base/pause.ts';
import { withTimeout } from '../../../../base/timeout.ts';
import type { GroupCoordinators } from '../../../../broker/coordinators/groups/coordinators.ts';
import { imageOfTopic } from '../../../../broker/coordinators/topic.ts';
import type { GroupsImage } from '../../../../coordinator/group/state/image.ts';
import { numberOf, topicOf } from '../../../../coordinator/group/state/partition-key.ts';
import type { LocalOffset, LocalOffsetsRequest } from '../../verify/protocol.ts';
import type { SyncRound } from '../sync.ts';

const CALL_MS = 5_000;
/** The attempts at one coordinator, which together outlast an election. */
const TRIES = 15;
const RETRY_MS = 1_000;

/** Runs on a coordinator. @throws The errors of GroupCoordinator.run. */
export async function listLocalOffsets(coordinators: GroupCoordinators, request: LocalOffsetsRequest): Promise<LocalOffset[]> {
  const topicIds = new Set(request.topicIds);
  return coordinators.at(request.partition).run(({ groups }: GroupsImage) => {
    const response: LocalOffset[] = [];
    for (const { groupId, offsets } of groups.values()) {
      for (const [key, { offset, metadata, isCopied = false }] of offsets)
        if (topicIds.has(topicOf(key)))
          response.push({ groupId, topicId: topicOf(key), partition: numberOf(key), offset, metadata, isCopied });
    }
    return { records: [], response };
  });
}

/** Runs on the controller, and asks every coordinator. @throws The last error of a coordinator that fails. */
export async function fetchLocalOffsets(round: SyncRound, topicIds: string[]): Promise<LocalOffset[]> {
  const partitions = imageOfTopic(round.context.broker.metadata.image, OFFSETS_TOPIC)?.partitions ?? [];
  const answers = await Promise.all(partitions.map(({ partition }) => askCoordinator(round, { partition, topicIds })));
  return answers.flat();
}

async function askCoordinator({ context, signal }: SyncRound, request: LocalOffsetsRequest): Promise<LocalOffset[]> {
  const { environment, metadata } = context.broker;
  for (let tries = 1; ; tries++) {
    const leader = imageOfTopic(metadata.image, OFFSETS_TOPIC)?.partitions[request.partition]?.leader;
    try {
      if (leader === undefined) throw new FlotillaError('COORDINATOR_NOT_AVAILABLE', `A partition of ${OFFSETS_TOPIC} has no leader.`);
      return await withTimeout(environment, CALL_MS, signal, `asking broker ${leader} for its groups' offsets`, (limited) =>
        context.verifyPeerAt(leader).localOffsets(request, limited),
      );
    } catch (error) {
      if (!(error instanceof FlotillaError) || signal.aborted) throw error;
      if (tries === TRIES || !error.retriable) throw error;
      await pause(environment, RETRY_MS, signal);
    }
  }
}
