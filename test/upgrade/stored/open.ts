/** Unpacks a stored cluster, for brokers on other ports than those that wrote it. */
import { freePorts, TemporaryDirectory } from '../../processes.ts';
import { PORTS, ReleaseCluster } from '../cluster.ts';
import type { Release } from '../releases.ts';
import { OPENED_AT, ShiftedClock } from './clock.ts';
import { unpack } from './contents.ts';

/** It starts no process. Disposal ends all that were started, and deletes the directory. */
export async function unpackCluster(release: Release) {
  await using resources = new AsyncDisposableStack();
  const directory = resources.use(new TemporaryDirectory()).path;
  const contents = unpack(release, directory);
  const clock = resources.use(new ShiftedClock(OPENED_AT));
  const addresses = { host: '127.0.0.1', firstPort: await freePorts(PORTS) };
  const cluster = resources.use(new ReleaseCluster({ directory, level: release.level, clock, ...addresses }));
  const owned = resources.move();
  return { cluster, contents, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}
