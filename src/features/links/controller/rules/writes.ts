/** The rules of a promotion that make sure that the source gets no more writes. */
import { commandLine } from '../../../../base/command-line.ts';
import { listFew } from '../../../../base/format-value.ts';
import { isVendorTopic } from '../../../../broker/config/vendor-topics.ts';
import type { LinkFinding } from '../../../../contracts/links.ts';
import { findingAbout } from '../findings.ts';
import { fetchSourceEnds, type SourceEnds } from '../source-ends.ts';
import type { Inspection } from './inspection.ts';

/** Watches the source for the quiet period, and reports the partitions that grow. */
export async function findWrites(inspection: Inspection): Promise<LinkFinding[]> {
  return reportWrites(inspection, await inspection.endsAfterQuiet());
}

/** Reports writes that arrived while the other rules ran, unless {@link findWrites} has reported some already. */
export async function findLateWrites(inspection: Inspection): Promise<LinkFinding[]> {
  if (grownPartitions(await inspection.ends(), await inspection.endsAfterQuiet()).length > 0) return [];
  const findings = await reportWrites(inspection, await fetchSourceEnds(inspection.round, await inspection.topics()));
  return findings.filter(({ severity }) => severity === 'error');
}

async function reportWrites(inspection: Inspection, after: SourceEnds): Promise<LinkFinding[]> {
  const grown = grownPartitions(await inspection.ends(), after);
  const vendorTopics = (await inspection.topics()).filter(({ original }) => isVendorTopic(original.name)).map(({ name }) => name);
  const written = grown.filter(({ name }) => !vendorTopics.includes(name)).map(({ name, partition }) => `${name}/${partition}`);
  const isVendorWriting = grown.length > written.length;
  const message = `The source still gets writes, in ${listFew(written)}. Stop its producers before the promotion.`;
  return [
    ...findingAbout(written, 'error', 'source-written', message),
    ...findingAbout(vendorTopics, isVendorWriting ? 'error' : 'warning', 'vendor-topics', vendorAdvice(inspection, vendorTopics)),
  ];
}

function vendorAdvice({ round: { link }, states }: Inspection, topics: readonly string[]): string {
  const problem = "The source's own brokers or agents write these topics, and do not stop with the applications. That stops a promotion.";
  if (!topics.every((name) => states.has(name))) return `${problem} Leave them out by the filter, as the default filter does.`;
  return `${problem} To end their copying and keep their records, run ${commandLine`flotilla link failover ${link.name} --topics=${topics.join(',')}`}.`;
}

function grownPartitions(before: SourceEnds, after: SourceEnds): { readonly name: string; readonly partition: number }[] {
  return [...after].flatMap(([name, ends]) =>
    ends.flatMap((end, partition) => (end === before.get(name)?.[partition] ? [] : { name, partition })),
  );
}
