/** Gathers the state of the cluster links on this broker for one metrics scrape. */

import type { LinkProblem } from '../../contracts/link-health.ts';
import { lagOfMirrors, type MirrorLag } from '../../contracts/mirror-lag.ts';
import { type LinksView, ledMirrors, linkProblems } from './health.ts';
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

export function observeLinks(view: LinksView): ObservedLinks | undefined {
  const names = view.metadata.image.links?.keys();
  if (names === undefined) return undefined;
  const all = ledMirrors(view);
  const byLink = Map.groupBy(all, ({ link }) => link);
  const errors = view.errors();
  const links = Array.from(names, (link) => {
    const led = byLink.get(link) ?? [];
    const byTopic = Map.groupBy(led, ({ partition }) => partition.load.totals.topic);
    const lags = Array.from(byTopic, ([topic, own]) => ({ topic, ...lagOfMirrors(own.map(({ status }) => status)) }));
    return {
      link,
      led,
      lags,
      copiedBytes: view.mirrors.context.copiedBytes.get(link) ?? 0,
      errors: errors?.get(link)?.length,
    };
  });
  return { links, problems: linkProblems(view, all, false) };
}
