/** All feeds of `/api/live`. */
import { tailFeed } from '../records/feed.ts';
import { clusterFeeds } from './cluster.ts';
import type { Feed } from './feed.ts';

export const feeds: readonly Feed[] = [...clusterFeeds, tailFeed];
