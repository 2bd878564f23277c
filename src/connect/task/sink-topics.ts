/** The topics that a sink reads. */

import { compilePattern } from '../api/pattern.ts';
import type { SinkConfig } from '../config/common.ts';
import type { Attempt } from './attempt.ts';

/** The worker matches the pattern itself, because the brokers would match it with the worker's rights and not with the owner's. */
export async function topicsOf({ client, rights, stopping: signal }: Attempt, sink: SinkConfig): Promise<readonly string[]> {
  if (sink['topics.regex'] === '') return sink.topics;
  const pattern = compilePattern(sink['topics.regex']);
  const names = (await client.admin.listTopics({ signal })).map(({ name }) => name).filter((name) => pattern.matches(name));
  const isAllowed = await Promise.all(names.map((name) => rights.allows('read', 'topic', name, signal)));
  return names.filter((_, at) => isAllowed[at]).sort();
}
