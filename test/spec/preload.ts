/** Preloaded with `node --import` to make a broker use the host of traced-host.ts. The broker's own source has no tracing code. */
import { registerHooks } from 'node:module';

registerHooks({
  resolve(specifier, context, next) {
    const isHost = specifier === '../../raft/raft-host.ts' && context.parentURL?.endsWith('/src/broker/assembly/context.ts') === true;
    return next(isHost ? new URL('traced-host.ts', import.meta.url).href : specifier, context);
  },
});
