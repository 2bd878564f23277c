/**
 * Formats cluster links, their problems and their mirrored topics. Names and messages may come from the source cluster, so all of them are
 * escaped before they reach the terminal.
 */

import { printable } from '../../base/format-value.ts';
import type { LinkFinding, MirrorPartition, MirrorTopic } from '../../client/index.ts';
import { hasLag, lagOfMirrors } from '../../contracts/mirror-lag.ts';
import { coloursOf } from '../output/colours.ts';
import { integerText, shortDuration } from '../output/format.ts';
import { table } from '../output/table.ts';

/** The most partitions that are named for one problem. */
const MAX_NAMED = 10;

export function findingLines(findings: readonly LinkFinding[], colour: boolean): string[] {
  const { red, yellow, dim } = coloursOf(colour);
  const marks: Readonly<Record<string, string>> = { error: red('ERROR'), warning: yellow('WARNING') };
  return findings.flatMap(({ severity, kind, message, subjects, count }) => [
    '',
    `${marks[severity] ?? dim('NOTE')}  ${printable(`${kind}: ${message}`)}`,
    ...(subjects.length === 0 ? [] : [`  ${listed(subjects, count)}`]),
  ]);
}

export function listed(names: readonly string[], all: number): string {
  return printable(names.join(', ')) + (all > names.length ? `, and ${integerText(all - names.length)} more` : '');
}

/** Formats the lag in records and in time. `?` means unknown, and a trailing `+` means that the true lag may be higher. */
export function lagCells(partitions: readonly MirrorPartition[]): [string, string] {
  if (!partitions.some(hasLag)) return ['-', '-'];
  const { records, ms, isPartial } = lagOfMirrors(partitions);
  const more = isPartial ? '+' : '';
  return [records === undefined ? '?' : integerText(records) + more, ms === undefined ? '?' : shortDuration(ms) + more];
}

export function topicTable(topics: readonly MirrorTopic[], colour: boolean): string {
  const isRenamed = topics.some(({ name, sourceName }) => name !== sourceName);
  const rows = topics.map(({ name, sourceName, state, partitions }) => [
    printable(name),
    ...(isRenamed ? [printable(sourceName)] : []),
    state,
    partitions.length,
    ...lagCells(partitions),
  ]);
  return table(['TOPIC', ...(isRenamed ? ['AT THE SOURCE'] : []), 'STATE', 'PARTITIONS', 'LAG', 'BEHIND'], rows, colour);
}

export function partitionTable(topics: readonly MirrorTopic[], colour: boolean): string {
  const offset = (value: number | undefined) => (value === undefined || value < 0 ? '-' : integerText(value));
  const rows = topics.flatMap(({ name, partitions }) =>
    partitions.map((each) => [
      `${printable(name)}/${each.partition}`,
      each.state,
      offset(each.endOffset),
      offset(each.sourceEndOffset),
      ...lagCells([each]),
      integerText(each.skipped),
      offset(each.switchOffset),
    ]),
  );
  return table(['PARTITION', 'STATE', 'END', 'SOURCE END', 'LAG', 'BEHIND', 'SKIPPED', 'SWITCHED AT'], rows, colour);
}

/** Says each problem once, with the partitions that have it. */
export function problemLines(topics: readonly MirrorTopic[]): string[] {
  const problems = topics.flatMap(({ name, partitions }) =>
    partitions.flatMap(({ partition, problem, doubt, skipped }) => {
      const gap = skipped > 0 ? `The source deleted ${integerText(skipped)} offsets before they were copied.` : undefined;
      return [problem, doubt, gap].flatMap((text) => (text === undefined ? [] : [{ text, place: `${name}/${partition}` }]));
    }),
  );
  return [...Map.groupBy(problems, ({ text }) => text)].flatMap(([text, all]) => {
    const places = all.slice(0, MAX_NAMED).map(({ place }) => place);
    return ['', `${listed(places, all.length)}: ${printable(text)}`];
  });
}
