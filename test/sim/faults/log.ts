import { METADATA_GROUP } from '../../../src/base/ids.ts';
import { isDiskFault } from '../../../src/testing/world/cluster.ts';
import { type Fault, type Occurrence, victimOf } from './fault.ts';

/** Log maintenance that a broker does by itself, triggered at bad times. */
export const logFaults: readonly Fault[] = [
  {
    name: 'dropLog',
    about: 'a controller drops a prefix of the metadata log that a snapshot covers, so lagging replicas need the snapshot',
    inflict: dropLog,
  },
];

function dropLog(occurrence: Occurrence): void {
  const { cluster, random, bite } = occurrence;
  const { broker, environment } = victimOf(occurrence);
  if (broker === undefined || environment?.killed !== false) return;
  const replica = [...broker.replicas].find(({ group }) => group === METADATA_GROUP);
  if (replica === undefined) return;
  const { log } = replica;
  const before = log.firstReplicableIndex;
  // An index beyond the end drops the whole log and forces a snapshot.
  const index = random.chance(0.5) ? log.lastIndex + 1 : 1 + random.below(log.lastIndex + 1);
  log.dropBefore(index).then(
    (first) => {
      if (first > before) bite();
    },
    (error: Error) => {
      if (!environment.killed && !isDiskFault(error)) cluster.failures.push(error);
    },
  );
}
