/** What health and metrics report about links. Each leader reports its own mirrors, and the controller reports the links' other errors. */
import { listFew, many } from '../../base/format-value.ts';
import { formatGroupName } from '../../base/group-name.ts';
import { linkSettingsOf } from '../../broker/config/links.ts';
import type { BrokerContext } from '../../broker/operations/context.ts';
import type { LinkFindingKind, LinkProblem } from '../../contracts/link-health.ts';
import type { LinkFinding, MirrorPartition } from '../../contracts/links.ts';
import { lagOfMirrors } from '../../contracts/mirror-lag.ts';
import type { LinkImage } from '../../metadata/links.ts';
import type { LedMirror, MirrorHost } from './mirrors/host.ts';

const MAX_NAMED = 10;
/**
 * How long a mirror's lag is ignored after it gets a new leader. That leader starts from the lag that its log last recorded, which may be
 * much too high.
 */
const NEW_LEADER_MS = 3_000;

/** What one broker knows about the links. */
export interface LinksView extends Pick<BrokerContext, 'metadata'> {
  readonly mirrors: Pick<MirrorHost, 'led' | 'context'>;
  /** Returns the errors of each link, by its name. Only the active controller knows any. */
  errors(): ReadonlyMap<string, readonly LinkFinding[]> | undefined;
}

/** One problem of a link or of a mirror partition. `describe` builds its text only when that is needed. */
interface LinkProblemItem {
  readonly kind: LinkFindingKind;
  readonly link: string;
  readonly describe: () => string;
  readonly status?: MirrorPartition;
}

/** Returns the mirrors that this broker leads, without the promoted partitions whose link was deleted. */
export function ledMirrors({ metadata, mirrors }: LinksView): LedMirror[] {
  const { links } = metadata.image;
  return links === undefined ? [] : [...mirrors.led()].filter(({ link }) => links.has(link));
}

/**
 * Summarizes the problems of links and mirrors by kind. Names and reasons may quote a source, so `showsNames` must be set only for a caller
 * who may describe links.
 */
export function linkProblems(view: LinksView, led: readonly LedMirror[], showsNames: boolean): LinkProblem[] {
  const { links } = view.metadata.image;
  if (links === undefined) return [];
  const errors = view.errors();
  const problems = [
    ...led.flatMap((mirror) => [...mirrorProblems(mirror, links.get(mirror.link) as LinkImage)]),
    ...[...links.values()].flatMap((link) => [...problemsOfLink(link, errors?.get(link.name) ?? [])]),
  ];
  return Array.from(
    Map.groupBy(problems, ({ kind }) => kind),
    ([kind, all]) => {
      const { records = 0, ms = 0 } = lagOfMirrors(all.flatMap(({ status }) => status ?? []));
      const shown = showsNames ? all : [];
      const named = shown.slice(0, MAX_NAMED).map(({ describe }) => describe());
      return { kind, count: all.length, named, links: [...new Set(shown.map(({ link }) => link))], lagRecords: records, lagMs: ms };
    },
  );
}

function* mirrorProblems({ partition, link, status, ledMs }: LedMirror, image: LinkImage): Generator<LinkProblemItem> {
  const { state, problem, doubt, isCheckingDoubt, skipped, lagRecords, lagMs } = status;
  if (state === 'promoted') return;
  const { maxLagMs, followsStart, isPaused } = linkSettingsOf(image);
  const of = (kind: LinkFindingKind, detail = ''): LinkProblemItem => ({
    kind,
    link,
    status,
    describe: () => formatGroupName(partition) + detail,
  });
  if (doubt !== undefined && !isCheckingDoubt) yield of('mirror-in-doubt', `: ${doubt}`);
  // Skipped offsets are no problem if the mirror follows its source's log start, because it would have deleted them too.
  if (skipped > 0 && !followsStart) yield of('mirror-skipped', ` (${many(skipped, 'offset')})`);
  if (state === 'stopped' || state === 'diverged') return yield of(`mirror-${state}`, `: ${problem}`);
  // Report a failing mirror only once it is behind by more than the allowed lag. A shorter failure, such as an election in either cluster,
  // is not reported.
  const isLate = ledMs >= NEW_LEADER_MS && (lagMs ?? (problem === undefined ? 0 : ledMs)) > maxLagMs;
  if (isLate && problem !== undefined && !isPaused) yield of('mirror-failing', `: ${problem}`);
  else if (state === 'sealed') yield of('mirror-sealed');
  else if (isLate && lagMs !== undefined)
    yield of('mirror-behind', ` (${lagRecords === undefined ? '' : `${many(lagRecords, 'record')}, `}${Math.round(lagMs / 1000)} s)`);
}

function* problemsOfLink(image: LinkImage, errors: readonly LinkFinding[]): Generator<LinkProblemItem> {
  const { name: link } = image;
  if (linkSettingsOf(image).isPaused && !image.isSwitched) yield { kind: 'link-paused', link, describe: () => link };
  for (const { message, subjects } of errors) {
    const describe = () => `${link}: ${message}${subjects.length === 0 ? '' : ` (${listFew(subjects)})`}`;
    yield { kind: 'link-failing', link, describe };
  }
}
