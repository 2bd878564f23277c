/** `flotilla leader transfer TOPIC/PARTITION --to ID | elect --preferred`. */

import { preferredTransfers, transferAll } from '../../admin/preferred-leaders.ts';
import { messageOf } from '../../base/errors.ts';
import { parseGroupName } from '../../base/group-name.ts';
import { nameOf } from '../cluster/moves.ts';
import { Failure, UsageError } from '../failures.ts';
import { count } from '../output/format.ts';
import type { Session } from '../session.ts';

export async function transferLeader(session: Session, name: string, { to }: { readonly to: number }): Promise<void> {
  const { topic, partition } = parsePartition(name);
  await using client = await session.connect();
  await client.admin.transferLeader(topic, partition, to, session.call);
  if (session.json) return void (await session.out.json({ topic, partition, leader: to }));
  await session.out.line(`broker ${to} leads ${name}`);
}

export interface ElectOptions {
  readonly all?: boolean;
}

/** The equivalent of `kafka-leader-election --election-type PREFERRED`. */
export async function electPreferred(session: Session, names: readonly string[], { all = false }: ElectOptions): Promise<void> {
  if (all === names.length > 0) throw new UsageError('Give either TOPIC/PARTITION … or --all.');
  const requested = names.map(parsePartition);
  await using client = await session.connect();
  const transfers = await preferredTransfers(client.admin, all ? undefined : requested, session.call);
  const results = await transferAll(client.admin, transfers, session.call);
  if (session.json) await session.out.json(results);
  else if (results.length === 0) session.note('All selected partitions already have their preferred leader.');
  for (const result of session.json ? [] : results) {
    const { from, to, error } = result;
    await session.out.line(
      error === undefined ? `${nameOf(result)}: broker ${to} leads` : `${nameOf(result)}: stays with ${from || 'nobody'}: ${error}`,
    );
  }
  const failed = results.filter(({ error }) => error !== undefined);
  if (failed.length > 0) throw new Failure(`The leadership of ${count(failed.length, 'partition')} could not be transferred.`);
}

function parsePartition(name: string): { readonly topic: string; readonly partition: number } {
  const { topic, partition } = groupNameOf(name);
  if (topic === undefined)
    throw new UsageError('The leader of the metadata log cannot be chosen, because its voters elect it. Give TOPIC/PARTITION.');
  return { topic, partition };
}

function groupNameOf(name: string) {
  try {
    return parseGroupName(name);
  } catch (error) {
    throw new UsageError(messageOf(error));
  }
}
