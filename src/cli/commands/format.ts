/** `flotilla format`: assigns an empty data directory to a cluster before its broker first starts. */
import { FlotillaError } from '../../base/errors.ts';
import { type BrokerId, type ClusterId, isUuid } from '../../base/ids.ts';
import { loadConfig, refuseZeroRetention } from '../../broker/config/config.ts';
import { crc32 } from '../../platform/crc32.ts';
import { NodeDisk } from '../../platform/disk/disk.ts';
import { nodeEnvironment } from '../../platform/environment.ts';
import { usingDirectory } from '../../server/data-directory.ts';
import { type DirectoryContext, formatDirectory, initDirectory } from '../../storage/directory/identity.ts';
import { rejectKafkaDirectory } from '../../storage/directory/kafka.ts';
import { newClusterId } from '../dev/cluster.ts';
import { UsageError } from '../failures.ts';
import { type ConfigOptions, readSources } from '../files/config.ts';
import type { Session } from '../session.ts';

export interface FormatOptions extends ConfigOptions {
  readonly clusterId?: string;
}

export async function format(session: Session, options: FormatOptions): Promise<void> {
  if (options.clusterId !== undefined && !isUuid(options.clusterId)) {
    throw new UsageError(
      `'${options.clusterId}' is not a cluster id. Give 32 lower-case hex digits, or omit --cluster-id to generate one.`,
    );
  }
  const config = loadConfig(await readSources(options, session.streams.env));
  refuseZeroRetention(config);
  const given = (options.clusterId as ClusterId | undefined) ?? config.clusterId;
  const access = { disk: new NodeDisk(), path: config.dataDirectory, crc32 };
  await usingDirectory(access.path, async () => {
    await rejectKafkaDirectory(access.disk, access.path);
    await access.disk.makeDirectory(access.path);
    const lock = await access.disk.lock(access.path);
    try {
      await formatLocked(session, access, config.nodeId, given);
    } finally {
      await lock.release();
    }
  });
}

async function formatLocked(session: Session, access: DirectoryContext, nodeId: BrokerId, given: ClusterId | undefined): Promise<void> {
  const directory = await initDirectory(access, { brokerId: nodeId, clusterId: given, random: nodeEnvironment });
  if (directory.clusterId !== undefined && given === undefined) {
    throw new FlotillaError('DATA_DIRECTORY', `${access.path} already belongs to cluster ${directory.clusterId}. Nothing was changed.`);
  }
  const clusterId = given ?? newClusterId();
  await formatDirectory(access, { clusterId });
  const { directoryId, brokerId } = directory;
  if (session.json) return void (await session.out.json({ clusterId, brokerId, directoryId, directory: access.path }));
  await session.out.line(clusterId);
  session.note(
    `${access.path} belongs to broker ${brokerId} of cluster ${clusterId}. Format the other brokers with --cluster-id ${clusterId}`,
  );
}
