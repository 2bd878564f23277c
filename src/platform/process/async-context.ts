/** Node's asynchronous contexts, which `AsyncLocalStorage` and OpenTelemetry use. */
import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';
import type { AsyncContexts } from '../../base/async-context.ts';

const RESOURCE_TYPE = 'Flotilla';

const marks = new AsyncLocalStorage<object>();

/** Before Node 24, `enterWith` changes the resource that it runs in. Each task then needs its own, so that the next one starts clean. */
const needsResourcePerTask = doesEnterWithPersist();

function doesEnterWithPersist(): boolean {
  const storage = new AsyncLocalStorage<boolean>();
  const resource = new AsyncResource(RESOURCE_TYPE);
  resource.runInAsyncScope(() => storage.enterWith(true));
  const persists = resource.runInAsyncScope(() => storage.getStore() === true);
  storage.disable();
  return persists;
}

export const nodeAsyncContexts: AsyncContexts = {
  capture() {
    const captured = new AsyncResource(RESOURCE_TYPE);
    if (!needsResourcePerTask) return (task) => captured.runInAsyncScope(task);
    return (task) => captured.runInAsyncScope(() => new AsyncResource(RESOURCE_TYPE).runInAsyncScope(task));
  },
  setMark: (mark) => marks.enterWith(mark),
  currentMark: () => marks.getStore(),
};
