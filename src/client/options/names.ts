/** Options that there are not: misspelt ones, and those of Kafka's and NATS's clients. Programs that have them run, so they are told of and not refused. */
import { nearest } from '../../base/nearest.ts';
import { quoted } from '../../base/shown.ts';
import type { Observer } from '../telemetry/observer.ts';

/** What other clients call an option, in small letters alone, and what it is here. */
const otherNames: ReadonlyMap<string, string> = namesOf({
  autocommit: 'ack',
  autocommitinterval: 'commitIntervalMs',
  autooffsetreset: 'from',
  batchsize: 'maxBatchBytes',
  bootstrapservers: 'bootstrap',
  brokers: 'bootstrap',
  buffermemory: 'maxBufferedBytes',
  clientrack: 'rack',
  compressiontype: 'compression',
  configentries: 'configs',
  connectiontimeout: 'connectTimeoutMs',
  dryrun: 'validateOnly',
  durable: 'group',
  durablename: 'group',
  enableautocommit: 'ack',
  enableidempotence: 'idempotent',
  frombeginning: 'from',
  groupid: 'group',
  groupinstanceid: 'instanceId',
  idempotence: 'idempotent',
  initialretrytime: 'backoffMs',
  maxinflightrequests: 'maxInFlight',
  maxinflightrequestsperconnection: 'maxInFlight',
  maxretrytime: 'maxBackoffMs',
  metadatabrokerlist: 'bootstrap',
  numpartitions: 'partitions',
  offset: 'before',
  partitionsconsumedconcurrently: 'concurrency',
  rackid: 'rack',
  rebalancetimeout: 'graceMs',
  replicationfactor: 'replicas',
  requiredacks: 'acks',
  retries: 'attempts',
  servers: 'bootstrap',
  time: 'at',
  timestamp: 'at',
  topic: 'name',
});

/** Options that another call has, by what it is called. */
const otherCalls: ReadonlyMap<string, string> = namesOf({
  clientid: 'connect',
  concurrency: 'run',
  deadletter: 'run',
  group: 'subscribe',
  groupid: 'subscribe',
  retry: 'run',
});

/** A map, since an object has a `constructor` that nobody wrote there. */
function namesOf(names: Readonly<{ [name: string]: string }>): ReadonlyMap<string, string> {
  return new Map(Object.entries(names));
}

/** One warning for all options of a call that there are not. `call`: what took them, such as `subscribe`. `known`: all that there are. */
export function warnOfUnknownOptions(observer: Pick<Observer, 'warnOnce'>, call: string, given: object, known: readonly string[]): void {
  const unknown = Object.keys(given).filter((name) => !known.includes(name));
  if (unknown.length === 0) return;
  const named = unknown.map((name) => {
    const meant = meantBy(name, known);
    if (meant !== undefined) return `${quoted(name)} (did you mean ${meant}?)`;
    const other = callWith(name);
    return other === undefined ? quoted(name) : `${quoted(name)} (${other} has it)`;
  });
  observer.warnOnce(`${call} has no option ${named.join(', ')}: it has no effect`, { options: unknown, known });
}

/** The call that has such an option; undefined: none is known. */
export function callWith(name: string): string | undefined {
  return otherCalls.get(lettersOf(name));
}

/** The option that is meant by a name that there is not; undefined: nobody can tell. */
export function meantBy(name: string, known: readonly string[]): string | undefined {
  const plain = lettersOf(name);
  const other = otherNames.get(plain);
  if (other !== undefined && known.includes(other)) return other;
  const same = known.find((each) => [plain, `${plain}ms`].includes(lettersOf(each)));
  if (same !== undefined) return same;
  const guess = nearest(name, known);
  return guess !== undefined && guess.distance <= Math.min(2, name.length / 2) ? guess.candidate : undefined;
}

/** `group.id`, `group_id` and `groupId` are one name. */
function lettersOf(name: string): string {
  return name.toLowerCase().replace(/[^a-z]/g, '');
}
