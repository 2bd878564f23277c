/** What the lists of delayed and of dead jobs share. */
import { h } from 'preact';
import { membersOf, partsOf } from '../../base/json/text.ts';
import { href } from '../frame/address.ts';
import { request } from '../frame/api.ts';
import { CommandLine } from '../parts/command.ts';
import { count } from '../parts/format.ts';
import type { Column } from '../parts/table.ts';
import { visible } from '../records/code.ts';
import { type LoadedRecord, type WithRecord, withRecord } from '../records/record.ts';
import { preview } from '../records/record-table.ts';

export interface QueueName {
  readonly topic: string;
  readonly group: string;
}

interface Place {
  readonly partition: number;
  readonly offset: number;
}

/** A long value in the same row would otherwise squeeze a short id into several lines. */
const UNBROKEN_ID = 16;

export const placeOf = ({ partition, offset }: Place) => `${partition}:${offset}`;

export const recordLink = (topic: string, place: Place) =>
  h('a', { href: href(['topics', topic, place.partition, place.offset]) }, placeOf(place));

export const jobLink = ({ topic, group }: QueueName, id: string) =>
  h('a', { class: id.length > UNBROKEN_ID ? 'anywhere' : 'nowrap', href: href(['queues', topic, group], { tab: 'job', id }) }, visible(id));

export const valueColumn: Column<{ readonly record: LoadedRecord | undefined }> = {
  title: 'Value',
  value: ({ record }) => record?.value.text,
  cell: ({ record }) => (record === undefined ? '–' : h('span', { class: 'mono anywhere' }, preview(record.value))),
  isMinor: true,
};

/** Loads the list in one member of a response. */
export async function loadJobs<Job>(from: string, member: string, signal: AbortSignal): Promise<WithRecord<Job>[]> {
  const json = await (await request('GET', from, { signal })).text();
  return partsOf(membersOf(json).get(member) ?? '[]').map(({ text }) => withRecord<Job>(text));
}

/** Says that a list is incomplete, and names the command that lists more. */
export function moreJobs(words: string, { topic, group }: QueueName, shown: number, total: number) {
  if (shown === 0 || shown >= total) return undefined;
  return [
    h('p', { class: 'muted' }, `These are ${count(shown)} of ${count(total)}, the first of each partition. The command line lists more.`),
    h(CommandLine, { command: { words, args: [topic, group], options: { 'from-offset': 0, limit: 1_000 } } }),
  ];
}
