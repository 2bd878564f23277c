/** Node's asynchronous contexts, which `AsyncLocalStorage` and OpenTelemetry use. */
import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';
import type { AsyncContexts } from '../../base/async-context.ts';

const marks = new AsyncLocalStorage<object>();

export const nodeAsyncContexts: AsyncContexts = {
  capture() {
    const captured = new AsyncResource('Flotilla');
    return (task) => captured.runInAsyncScope(task);
  },
  setMark: (mark) => marks.enterWith(mark),
  currentMark: () => marks.getStore(),
};
