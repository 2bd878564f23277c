/** Runs real Debezium, and compares its records with ours. */
import { join } from 'node:path';
import type { GivenConfig } from 'flotilla/connect/testing';
import { JAVA } from '../interop/java/jvm.ts';
import { Running } from '../interop/running.ts';

export interface Text {
  readonly key: string | null;
  readonly value: string | null;
  readonly headers: Readonly<Record<string, string | null>>;
}

export type Line = Text & { readonly topic: string; readonly partition: Record<string, string>; readonly offset: Record<string, number> };
// biome-ignore lint/suspicious/noExplicitAny: JSON of any shape
export type Json = any;

/** Runs a connector for each configuration. `jars` is the folder with Debezium. */
export function runDebezium(jars: string, configs: readonly GivenConfig[]) {
  const texts = configs.map((config) => {
    const all = { ...config, name: config['topic.prefix'], 'poll.interval.ms': 50 };
    return JSON.stringify(Object.fromEntries(Object.entries(all).map(([key, value]) => [key, String(value)])));
  });
  const [java, ...options] = JAVA;
  const running = new Running(java, [...options, '-cp', join(jars, '*'), join(import.meta.dirname, 'Debezium.java'), ...texts]);
  const lines = () => Array.from(running.out.split('\n').slice(0, -1), (line) => JSON.parse(line) as Line);
  return Object.assign(running, { lines });
}

/** Keeps of these fields only whether they are null. */
export function forget(from: Json, ...names: string[]): void {
  for (const name of names) if (name in from) from[name] = from[name] === null ? null : 'set';
}

/** Removes the defaults of a row's nullable columns from an event's schema. Only Debezium has them, and puts them in place of NULL. */
export function forgetNullableDefaults(envelope: Json): void {
  for (const { field, fields = [] } of envelope?.fields ?? [])
    if (field === 'before' || field === 'after') for (const column of fields) if (column.optional) delete column.default;
}

/** Whether a member is one of the parameters by which our schemas say how texts compare, or a set of only those. */
function isOwnParameter(name: string, ours: Json, theirs: Json): boolean {
  const names = name === 'parameters' && theirs[name] === undefined ? Object.keys(ours[name]) : [name];
  return names.every((each) => each.startsWith('__flotilla.'));
}

/** Lists each path at which two values differ. Fields of schemas are found by name. */
export function differences(ours: Json, theirs: Json, path: string): string[] {
  const isTree = (value: Json) => value !== null && typeof value === 'object' && !('text' in value && Object.keys(value).length === 1);
  const show = (value: Json) =>
    String(isTree(value) || typeof value === 'string' ? JSON.stringify(value) : (value?.text ?? value)).slice(0, 200);
  if (!isTree(ours) || !isTree(theirs))
    return show(ours) === show(theirs) ? [] : [`${path}: ours ${show(ours)}, Debezium's ${show(theirs)}`];
  const names = [...new Set([...Object.keys(ours), ...Object.keys(theirs)])].filter((name) => !isOwnParameter(name, ours, theirs));
  return names.flatMap((name) => differences(ours[name], theirs[name], `${path}/${theirs[name]?.field ?? name}`));
}

/** Lists how our records differ from Debezium's in each of its topics. `comparable` leaves out what may differ. */
export async function topicDifferences(
  theirs: ReadonlyMap<string, readonly Line[]>,
  recordsOf: (topic: string) => Promise<readonly Text[]>,
  comparable: (text: Text) => Json,
): Promise<string[]> {
  const found = new Set<string>();
  for (const [topic, lines] of theirs) {
    const ours = await recordsOf(topic);
    if (ours.length !== lines.length) found.add(`${topic}: ${ours.length} records, and Debezium has ${lines.length}`);
    else
      for (const [at, line] of lines.entries())
        for (const each of differences(comparable(ours[at] as Text), comparable(line), topic)) found.add(each);
  }
  return [...found];
}
