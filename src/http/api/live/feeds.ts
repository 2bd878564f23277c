/** All feeds of `/api/live`. */
import { clusterFeeds } from './cluster.ts';
import type { Feed } from './feed.ts';

export const feeds: readonly Feed[] = [...clusterFeeds];
