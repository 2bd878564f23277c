/** A worker's thread starts here. Its arguments say whether it may run from its bundle, and where the cache is. */
import { loadThread } from './launch.ts';

const [from, cache] = process.argv.slice(2);
const { serve } = (from === 'bundle' ? loadThread(cache) : undefined) ?? (await import('../../worker/threads/serve.ts'));
serve((url) => import(url));
