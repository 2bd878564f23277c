/** A real Chromium for the console's tests. A visit fails on any page error, policy violation or request to another host. */
import { existsSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type axe from 'axe-core';
import { type Browser, type BrowserContextOptions, chromium } from 'playwright-core';
import { RUNS_VARIANTS } from '../variants.ts';

export const PHONE = { viewport: { width: 390, height: 800 }, hasTouch: true } satisfies BrowserContextOptions;

/**
 * Features to disable. The first two cost a second of CPU per window. This list replaces Playwright's, so the rest repeats its important
 * entries.
 */
const UNWANTED = [
  'WebUIOmniboxPopup',
  'WebUIOmniboxAimPopup',
  'Translate',
  'MediaRouter',
  'OptimizationHints',
  'PaintHolding',
  'HttpsUpgrades',
];
const SCREENSHOTS = join(import.meta.dirname, 'screenshots');
const AXE = readFileSync(fileURLToPath(import.meta.resolve('axe-core/axe.min.js')), 'utf8');

export function launchChromium(): Promise<Browser> {
  // The headless shell is the same engine without the browser's own windows, and takes a third less CPU.
  const names = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome'];
  const onPath = (process.env['PATH'] ?? '').split(delimiter).flatMap((directory) => names.map((name) => join(directory, name)));
  const given = process.env['CHROMIUM'];
  const places = given === undefined ? [...onPath, '/Applications/Google Chrome.app/Contents/MacOS/Google Chrome'] : [given];
  const executablePath = places.find((place) => existsSync(place));
  if (executablePath === undefined)
    throw new Error('Chromium was not found. Install it (apt-get install chromium), or set CHROMIUM to the path of Chromium or Chrome.');
  return chromium.launch({ executablePath, args: ['--disable-gpu', `--disable-features=${UNWANTED.join()}`] });
}

/** Opens a fresh profile for the console of the broker at `url`. Use it with `await using`: disposal throws if anything went wrong. */
export async function visit(browser: Browser, url: string, options: BrowserContextOptions = {}) {
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, timezoneId: 'UTC', ...options });
  context.setDefaultTimeout(20_000);
  const page = await context.newPage();
  const problems: string[] = [];
  let checks = 0;
  const checkHost = (to: string) => {
    if (!to.startsWith('blob:') && new URL(to).host !== new URL(url).host) problems.push(`request to another host: ${to}`);
  };
  page.on('pageerror', (error) => problems.push(`page error: ${error.stack ?? error.message}`));
  page.on('request', (request) => checkHost(request.url()));
  page.on('websocket', (socket) => checkHost(socket.url()));
  page.on('console', (message) => {
    // Chromium logs every refused call, and tests provoke those. A missing file of the console is an error.
    const isRefusedCall = /^(?:Failed to load resource|WebSocket connection)/.test(message.text());
    const isOwnFile = message.text().includes('status of 404') && message.location().url.includes('/console/');
    if (message.type() === 'error' && (!isRefusedCall || isOwnFile)) problems.push(`${message.text()} (${message.location().url})`);
  });
  return {
    page,
    /** `open('#/topics?q=orders')`. */
    async open(hash = '#/') {
      await page.goto(`${url}/console/${hash}`);
    },
    /** Throws if axe finds something serious or the page is wider than the window. Saves `screenshots/NAME.png`. */
    async check(name: string) {
      await page.locator('.spinner').first().waitFor({ state: 'detached' });
      // The pictures are for people, and CI keeps none.
      if (RUNS_VARIANTS) await page.screenshot({ path: join(SCREENSHOTS, `${name}.png`) });
      // Axe is slow, and all pages are made of the same parts. CI runs it on the first page of a visit.
      const usesAxe = RUNS_VARIANTS || checks++ === 0;
      if (usesAxe && !(await page.evaluate(() => 'axe' in window))) await page.evaluate(AXE);
      const findings = usesAxe ? await page.evaluate(violationsOfPage) : [];
      if (await page.evaluate(() => document.documentElement.scrollWidth > innerWidth)) findings.push('The page is wider than the window.');
      if (findings.length > 0) throw new Error(`${name}:\n${findings.join('\n')}`);
    },
    async [Symbol.asyncDispose]() {
      await context.close();
      if (problems.length > 0) throw new Error(problems.join('\n'));
    },
  };
}

export type Visit = Awaited<ReturnType<typeof visit>>;

/** Runs in the page. */
async function violationsOfPage(): Promise<string[]> {
  const { violations } = await (window as unknown as { axe: typeof axe }).axe.run({ resultTypes: ['violations'], preload: false });
  const serious = violations.filter(({ impact }) => impact === 'serious' || impact === 'critical');
  return serious.flatMap(({ id, nodes }) => nodes.map(({ html, failureSummary }) => `${id}: ${html}\n${failureSummary}`));
}
