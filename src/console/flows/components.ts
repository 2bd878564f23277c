/** What the pages call a component, and where its own page is. */
import type { ComponentId, ComponentType } from '../../contracts/flows.ts';
import { href } from '../frame/address.ts';
import { nodeId } from './graph.ts';

export const NOUNS: Readonly<Record<ComponentType, string>> = {
  connector: 'Connector',
  query: 'Query',
  streams: 'Application',
  queue: 'Queue',
  group: 'Group',
  schedule: 'Schedules',
};

export const PLURALS: typeof NOUNS = {
  connector: 'Connectors',
  query: 'Queries',
  streams: 'Streams applications',
  queue: 'Queues',
  group: 'Groups',
  schedule: 'Schedules',
};

/** A queue's group has a page for each of its topics. Without `topic`, the link lists them. */
export function componentHref({ type, name }: ComponentId, topic?: string): string {
  switch (type) {
    case 'connector':
      return href(['connectors', name]);
    case 'query':
      return href(['sql'], { tab: 'queries', q: name });
    case 'streams':
      return href(['streams', name]);
    case 'queue':
      return topic === undefined ? href(['queues'], { q: name }) : href(['queues', topic, name]);
    case 'group':
      return href(['groups', name]);
    case 'schedule':
      return href(['schedules'], { q: name });
  }
}

export const flowHref = (component: ComponentId): string => href(['flows'], { focus: nodeId(component) });
