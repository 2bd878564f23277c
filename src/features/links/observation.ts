/** Gathers the state of the cluster links on this broker for one metrics scrape. */

import type { BrokerContext } from '../../broker/operations/context.ts';
import type { LinkProblem } from '../../contracts/link-health.ts';
import { lagOfMirrors, type MirrorLag } from '../../contracts/mirror-lag.ts';
import { ledMirrors, linkProblems } from './health.ts';
import type { LedMirror } from './mirrors/host.ts';

/** The state of one cluster link at a metrics scrape. `led` has its mirror partitions that this broker leads. */
export interface ObservedLink {
  readonly link: string;
  readonly led: readonly LedMirror[];
  /** The lag of each topic. Topics are combined as in TopicTotals, which bounds their number. */
  readonly lags: readonly (MirrorLag & { readonly topic: string })[];
  readonly copiedBytes: number;
  /** The number of the link's errors. Undefined unless this broker is the active controller. */
  readonly errors: number | undefined;
}

/** The state of all cluster links at one metrics scrape. */
export interface ObservedLinks {
  readonly links: readonly ObservedLink[];
  readonly problems: readonly LinkProblem[];
}

export function observeLinks(context: BrokerContext): ObservedLinks | undefined {
  const names = context.metadata.image.links?.keys();
  if (names === undefined) return undefined;
  const all = ledMirrors(context);
  const byLink = Map.groupBy(all, ({ link }) => link);
  const errors = context.late.links.valueIfBound?.errors();
  const links = Array.from(names, (link) => {
    const led = byLink.get(link) ?? [];
    const byTopic = Map.groupBy(led, ({ partition }) => partition.load.totals.topic);
    const lags = Array.from(byTopic, ([topic, own]) => ({ topic, ...lagOfMirrors(own.map(({ status }) => status)) }));
    return {
      link,
      led,
      lags,
      copiedBytes: context.late.mirrors.value.context.copiedBytes.get(link) ?? 0,
      errors: errors?.get(link)?.length,
    };
  });
  return { links, problems: linkProblems(context, all, false) };
}
