/** Describes links, on the controller. */

import { linkSettingsOf } from '../../../broker/config/links.ts';
import type { LinkDescription } from '../../../contracts/links.ts';
import { withoutLinkSecrets } from '../../../metadata/links.ts';
import { topicsOf } from './context.ts';
import { describeCut } from './cuts/report.ts';
import { describeTopics } from './describe.ts';
import type { LinkSupervisor } from './supervisor.ts';

/** Describes one link, or all links if the name is empty. @throws RESOURCE_NOT_FOUND, NOT_CONTROLLER. */
export function describeLinks(supervisor: LinkSupervisor, wanted: string, signal: AbortSignal): Promise<LinkDescription[]> {
  const { context } = supervisor;
  const { image } = context.broker.metadata;
  const names = wanted === '' ? [...(image.links?.keys() ?? [])].sort() : [wanted];
  const described = names.map(async (name): Promise<LinkDescription> => {
    const { link, findings, cuts } = supervisor.running(name);
    return {
      name,
      id: link.identity?.id,
      state: link.isSwitched ? 'switched' : linkSettingsOf(link).isPaused ? 'paused' : 'active',
      sourceClusterId: link.sourceClusterId,
      configs: Object.fromEntries(withoutLinkSecrets(link.configs)),
      findings,
      cut: describeCut(image, link, cuts.confirmedAtMs),
      topics: await describeTopics(context, topicsOf(image, link), signal),
    };
  });
  return Promise.all(described);
}
