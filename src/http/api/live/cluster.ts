/** Feeds that repeat a question of the administration. */
import { feed } from './feed.ts';
import { sampled } from './sampled.ts';

export const clusterFeeds = [
  feed({
    name: 'health',
    input: {},
    open: (request) => sampled(request, { key: 'health', start: (client) => (signal) => client.admin.clusterHealth({ signal }) }),
  }),
];
