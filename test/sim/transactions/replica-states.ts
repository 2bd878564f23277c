/** Checks the replicas of an idle partition: none has an open transaction, and all know the same producers and aborted transactions. */
import type { CommittedLog } from './committed-log.ts';
import type { Findings } from './findings.ts';

export interface ReplicaState {
  readonly host: string;
  readonly lastStableOffset: number;
  /** Aborted transactions that end below it are listed in the bucket. Default: the log's start. */
  readonly localStartOffset?: number;
  readonly open: number;
  readonly aborted: readonly { readonly producerId: number; readonly firstOffset: number; readonly lastOffset: number }[];
  /** The replica's producer state, as text. */
  readonly producers: string;
}

/** With `isCompacted`, a replica may have forgotten an aborted transaction whose records it has removed. */
export function compareReplicas(log: CommittedLog, replicas: readonly ReplicaState[], isCompacted: boolean, { fail }: Findings): void {
  const nameOf = ({ producerId, firstOffset, lastOffset }: ReplicaState['aborted'][number]) =>
    `producer ${producerId} from ${firstOffset} to ${lastOffset}`;
  const aborted = log.aborted.map(({ producerId, firstOffset, end }) => ({ producerId, firstOffset, lastOffset: end?.offset ?? 0 }));
  const real = new Set(aborted.map(nameOf));
  for (const replica of replicas) {
    const from = Math.max(log.startOffset, replica.localStartOffset ?? 0);
    const needed = isCompacted ? [] : aborted.filter(({ lastOffset }) => lastOffset > from).map(nameOf);
    const where = `${log.name} on ${replica.host}`;
    const known = new Set(replica.aborted.map(nameOf));
    if (replica.open > 0) fail(`${where} has an open transaction at the end`);
    if (replica.lastStableOffset !== log.endOffset) fail(`${where} is stable up to ${replica.lastStableOffset} of ${log.endOffset}`);
    for (const name of known) if (!real.has(name)) fail(`${where} lists an aborted transaction that the log does not have: ${name}`);
    for (const name of needed) if (!known.has(name)) fail(`${where} does not list the aborted transaction of ${name}`);
    if (replica.producers !== replicas[0]?.producers)
      fail(`${where} has the producers ${replica.producers}, and ${replicas[0]?.host} has ${replicas[0]?.producers}`);
  }
}
