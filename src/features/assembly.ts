/** Builds the features on a broker's core, and connects them with each other. */

import { must } from '../base/assert.ts';
import type { BrokerComponents } from '../broker/assembly/components.ts';
import type { Features } from '../broker/assembly/features.ts';
import { checkGroupConfigs } from '../broker/operations/configs/group-configs.ts';
import type { FeatureHooks } from '../broker/operations/feature-hooks.ts';
import { assembleStore } from './backups/assembly.ts';
import { readHeldObjects } from './backups/backup/kept-needs.ts';
import { storeReport } from './backups/health.ts';
import { observeStore, storeMetrics } from './backups/metrics.ts';
import { assembleRestores } from './backups/restore/assembly.ts';
import { sampleAll } from './catalog.ts';
import { type ServedLinks, serveLinks } from './links/assembly.ts';
import { checkNotCopied } from './links/controller/acl-plan.ts';
import { compactionLimitOf } from './links/cuts/limits.ts';
import { type LinksView, ledMirrors, linkProblems } from './links/health.ts';
import { linkMetrics } from './links/metrics.ts';
import { assembleMirrors } from './links/mirrors/assembly.ts';
import type { OpenSource } from './links/mirrors/source.ts';
import { observeLinks } from './links/observation.ts';
import type { ServedOperations } from './operations.ts';
import { assembleQueues } from './queues/assembly.ts';
import { queueMetrics } from './queues/metrics.ts';
import { withOwners } from './queues/operations/dead-letter-rights.ts';
import { checkDeadLetterTopic } from './queues/operations/dead-letter-topic.ts';
import { assembleSchedules } from './schedules/assembly.ts';
import { scheduleMetrics } from './schedules/metrics.ts';
import { tiersOf } from './tiers/sizes.ts';

/** `serving` gets the operations once the broker serves clients. */
export function assembleFeatures(
  components: BrokerComponents,
  openSource: OpenSource | undefined,
  serving: (operations: ServedOperations) => void,
): Features {
  const { parts } = components.assemblyContext;
  const { broker, clock } = components.hosted;
  const { metadata } = broker;
  const queues = assembleQueues(components);
  const schedules = assembleSchedules(components);
  const mirrors = assembleMirrors(components.hosted, openSource, (partition) => schedules.host.leadershipChanged(partition));
  const restores = assembleRestores(components);
  const ofStore = broker.remote && assembleStore(components, broker.remote);
  const store = ofStore ?? { broker };
  let servedLinks: ServedLinks | undefined;
  const links: LinksView = { metadata, mirrors, errors: () => servedLinks?.supervisor.errors() };

  const hooks: FeatureHooks = {
    ...queues.hooks,
    ...restores.hooks,
    leadershipChanged(partition) {
      schedules.host.leadershipChanged(partition);
      mirrors.leadershipChanged(partition);
    },
    tiersOf: (partition) => tiersOf(ofStore?.tiers, partition),
    isKept: (partition) => mirrors.isKept(partition),
    uncompactedFrom: (partition) => compactionLimitOf(metadata.image, partition, clock.nowMs()),
    readHeldObjects: (backups, signal) => readHeldObjects({ ...must(broker.remote, 'the broker has a store'), signal }, backups),
    async reviewGroupConfigs(call, requested, namedKeys) {
      const change = withOwners(broker, call, requested, namedKeys);
      checkGroupConfigs(broker, change);
      checkDeadLetterTopic(broker, change);
      if (!call.forwarded && metadata.image.links !== undefined)
        await must(servedLinks, 'a broker that serves clients serves links').checkQueueSettings(change, call.signal);
      return change;
    },
    checkAclDeletion: checkNotCopied,
    storeReport: (isVisible) => storeReport(store, isVisible),
    linkProblems: (showsNames) => linkProblems(links, ledMirrors(links), showsNames),
  };

  return {
    hooks,
    addParts() {
      queues.addParts();
      parts.add('schedules', schedules.host);
      parts.add('mirrors', mirrors);
      ofStore?.addParts();
    },
    addLastParts: () => ofStore?.addLastParts(),
    serve(ofCore) {
      const operations = queues.serve(ofCore);
      restores.serve(operations);
      schedules.serve();
      servedLinks = serveLinks({ ...components, mirrors, queues: queues.host });
      serving({ ...operations, linkSource: servedLinks.source, links, store });
    },
    observe: () =>
      new Map([
        ...sampleAll(queueMetrics, queues.host),
        ...sampleAll(scheduleMetrics, schedules.host),
        ...sampleAll(storeMetrics, observeStore(store)),
        ...sampleAll(linkMetrics, observeLinks(links)),
      ]),
  };
}
