/**
 * Shows how far visitors get on a website. Page views are keyed by visitor, so each visitor's views arrive in order and the newest one is
 * the current page. The live view reads without a group, because every instance needs all page views.
 *
 *   node examples/website-activity.ts
 *
 * FLOTILLA_BOOTSTRAP sets the brokers (default 127.0.0.1:7101), and VISITORS sets the number of visitors (default 1000).
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, defineTopic, json, string } from 'flotilla/client';

const { FLOTILLA_BOOTSTRAP: bootstrap = '127.0.0.1:7101', VISITORS = '1000' } = process.env;
const visitors = Number(VISITORS);
const pages = ['/', '/shoes', '/cart', '/thanks'];
const pageViews = defineTopic('page-views', { key: string(), value: json<{ readonly page: string }>() });

await using client = await connect({ bootstrap });
await client.admin.createTopic({ name: pageViews.name, partitions: 3, ifNotExists: true });

/** Visitor 0 leaves at the first page, visitor 1 at the second, and so on. Visitor 4 leaves at the first page again. */
async function browse(): Promise<void> {
  const producer = client.producer();
  for (const [step, page] of pages.entries()) {
    for (let visitor = 0; visitor < visitors; visitor++) {
      if (visitor % pages.length < step) continue;
      while (!producer.enqueue(pageViews, { key: `visitor-${visitor}`, value: { page } })) await producer.ready();
      if (visitor % 20 === 0) await sleep(5);
    }
  }
  await producer.flush();
}

const pageOf = new Map<string, string>();

function draw(): void {
  if (process.stdout.isTTY) console.clear();
  for (const page of pages) {
    const count = [...pageOf.values()].filter((each) => each === page).length;
    console.log(`${page.padEnd(8)}${String(count).padStart(5)} ${'█'.repeat((40 * count) / visitors)}`);
  }
}

const since = Date.now();
const consumer = client.consumer({ topics: [pageViews.name], from: { time: since } });
const browsing = browse();
const screen = process.stdout.isTTY ? setInterval(draw, 100) : undefined;

let left = pages.reduce((sum, _page, step) => sum + Math.ceil((visitors - step) / pages.length) * (step + 1), 0);
for await (const { key, value, timestamp } of consumer) {
  // Reading starts at a batch boundary, so the first records may be slightly older.
  if (timestamp < since) continue;
  pageOf.set(pageViews.key.decode(key), pageViews.value.decode(value).page);
  if (--left === 0) break;
}
clearInterval(screen);
await browsing;
draw();
