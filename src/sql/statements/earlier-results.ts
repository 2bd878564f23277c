/** Decides what becomes of the records that a result's topic already has, when a query is created or replaced. */
import type { PersistentQuery, TopicRepair } from '../catalog/catalog.ts';
import type { Source } from '../catalog/source.ts';
import { SqlError } from '../errors.ts';
import { changesOf } from '../ksql/plan/replacement.ts';
import { type Plan, stepsOf } from '../ksql/plan/steps.ts';
import type { StatementContext } from './context.ts';
import { FORCE_ADVICE, findLoss } from './history.ts';
import { OFFSET_RESET } from './settings.ts';
import { hasRecords } from './storage.ts';

/** The repair that must precede the query, and what the user must know about the records that stay. */
export interface EarlierResults {
  readonly repair: TopicRepair | undefined;
  readonly warnings: readonly { readonly message: string }[];
}

export const OTHER_TOPIC_ADVICE = 'Choose another KAFKA_TOPIC, or delete the topic first.';

/**
 * Refuses a new query that would spoil the results which an earlier one has left in its topic. `streams` are those that it reads from
 * their beginning.
 */
export async function checkTakeover({ name, kind, topic }: Source, streams: readonly Source[], context: StatementContext): Promise<void> {
  const { catalog, topics } = context;
  const isShared = [...catalog.sources.values()].some((other) => other.topic === topic && other.name !== name);
  // DROP TABLE gives up the table's rows, but TERMINATE does not.
  const isDropped = kind === 'TABLE' && !catalog.sources.has(name);
  if (isShared || isDropped || !(await hasRecords(topic, topics))) return;
  for (const stream of streams) {
    if (kind === 'STREAM' && (await hasRecords(stream.topic, topics))) {
      const problem = `The topic ${topic} has records already, and a new query would write those of ${stream.name} again.`;
      const advice = `To write only new ones, SET '${OFFSET_RESET}' = 'latest'.`;
      throw new SqlError(`${problem} ${OTHER_TOPIC_ADVICE} ${advice} To get both, add WITH (FORCE = TRUE).`);
    }
    const loss = kind === 'TABLE' ? await findLoss(stream, [], context) : undefined;
    if (loss !== undefined)
      throw new SqlError(`${loss} ${name} would be computed again without them, and lose its history. ${FORCE_ADVICE}`);
  }
}

/** Refuses a table's new plan if the state that it continues from was computed with another WHERE. */
export function checkContinuation(plan: Plan & { readonly sink: Source }, replaced: PersistentQuery): void {
  const { name, kind } = plan.sink;
  if (kind === 'STREAM' || !changesOf(replaced.plan, plan).changesInput) return;
  const problem = `The new WHERE would apply only to new records, and ${name} would still count those that the old one let pass.`;
  throw new SqlError(`${problem} ${FORCE_ADVICE} To compute all rows again, drop ${name} and create it again.`);
}

/** For a new query, whose topic may have the results of one that was dropped or terminated. */
export async function planTakeover(plan: Plan & { readonly sink: Source }, context: StatementContext): Promise<EarlierResults> {
  const { catalog, topics, owner, authorizer } = context;
  const { name, kind, topic } = plan.sink;
  const warned = (message: string) => ({ repair: undefined, warnings: [{ message }] });
  if (kind === 'TABLE' && [...catalog.queries.values()].some((other) => other.plan.sink?.topic === topic))
    return warned(`Another query writes the topic ${topic}, so its readers get the rows of both. Choose another KAFKA_TOPIC.`);
  if (!(await hasRecords(topic, topics))) return { repair: undefined, warnings: [] };
  // A stream's records are history that the new query may be unable to compute again, and no record can take one back.
  if (kind === 'STREAM')
    return warned(`The topic ${topic} has records already. They stay, and ${name} shows them too. ${OTHER_TOPIC_ADVICE}`);
  if (!((await authorizer?.allows(owner, 'read', topic)) ?? true))
    return warned(
      `The topic ${topic} has rows already. They stay, because deleting them needs the right to read it. ${OTHER_TOPIC_ADVICE}`,
    );
  return { repair: { isTakeover: true }, warnings: [] };
}

/** For a query that continues from the state of the one that it replaces. */
export function planContinuation(plan: Plan & { readonly sink: Source }, replaced: PersistentQuery): EarlierResults {
  const { name, kind } = plan.sink;
  const { changesInput, changesOutput } = changesOf(replaced.plan, plan);
  if (kind === 'STREAM') {
    const message = `The change applies only to new records. Those that ${name} has stay as they were written.`;
    return { repair: undefined, warnings: changesInput || changesOutput ? [{ message }] : [] };
  }
  const windows = stepsOf(plan.root).flatMap((step) => (step.kind === 'aggregate' && step.window) || []);
  const messages: string[] = [];
  // The store of a query with EMIT FINAL also has the open windows, which must not be written yet.
  const isRepairable = !windows.some(({ isFinal }) => isFinal);
  if (changesOutput && windows.length > 0)
    messages.push(
      `The windows of ${name} that ${isRepairable ? 'are past their RETENTION' : 'have closed'} stay in its topic as they were written.`,
    );
  const warnings = messages.map((message) => ({ message }));
  const pending = replaced.repair;
  if (pending === undefined && !(changesOutput && isRepairable)) return { repair: undefined, warnings };
  return { repair: { isTakeover: pending?.isTakeover ?? false }, warnings };
}
