/** Gives a page mock components in place of the broker's. test/findings has the real ones. */
import type { Page } from 'playwright-core';
import type { FlowComponent, FlowGraph } from '../../src/http/api/admin/flow-shapes.ts';

export function mockComponent(
  kind: Exclude<FlowComponent['type'], 'connector'> | 'source' | 'sink',
  name: string,
  more: Partial<FlowComponent>,
): FlowComponent {
  const type = kind === 'source' || kind === 'sink' ? ({ type: 'connector', direction: kind } as const) : { type: kind };
  const lag = kind === 'source' ? undefined : 0;
  return { ...type, name, state: 'running', reads: [], writes: [], recordsPerSecond: 120, lag, findings: [], ...more };
}

/** All topics exist, except `missing`. The other feeds and calls still reach the broker. */
export async function mockFlows(page: Page, components: FlowComponent[], unknown: FlowGraph['unknown'] = []): Promise<void> {
  const names = new Set(components.flatMap(({ reads, writes }) => [...reads, ...writes]).filter((name) => name !== 'missing'));
  const value: FlowGraph = { components, topics: Array.from(names, (name) => ({ name, partitions: 3, recordsPerSecond: 120 })), unknown };
  const items = components.flatMap(({ type, name, findings }) => findings.map((finding) => ({ ...finding, component: { type, name } })));
  await page.route('**/api/findings', (route) => route.fulfill({ json: { findings: [...items, ...unknown] } }));
  await page.routeWebSocket('**/api/live', (socket) => {
    const broker = socket.connectToServer();
    socket.onMessage((message) => {
      const { feed, id } = JSON.parse(String(message));
      if (feed === 'flows') socket.send(JSON.stringify({ type: 'data', id, data: { at: Date.now(), nextInMs: 60_000, value } }));
      else broker.send(message);
    });
  });
}
