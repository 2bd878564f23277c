/** Short helpers for a user's actions in the console. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Locator, Page } from 'playwright-core';

const FLOTILLA = join(import.meta.dirname, '../../bin/flotilla.js');

export const MARKUP = '<img src=x onerror=alert(1)><b>bold</b>';

export function userAt(page: Page) {
  const dialog = page.getByRole('dialog');
  /** The open dialog, or else the main part of the page. */
  const place = page.locator('dialog, body:not(:has(dialog)) main');
  const button = (name: string) => place.getByRole('button', { name, exact: true });
  const field = (label: string) => place.getByLabel(label, { exact: true });
  return {
    dialog,
    button,
    field,
    press: (name: string) => button(name).click(),
    follow: (name: string) => place.getByRole('link', { name, exact: true }).click(),
    async fill(values: Readonly<Record<string, string>>) {
      for (const [label, value] of Object.entries(values)) await field(label).fill(value);
    },
    choose: (group: string, name: string) => field(group).getByRole('radio', { name, exact: true }).check(),
    /** Presses the dialog's button, and waits until it has done its work. */
    async confirm(name: string) {
      await button(name).click();
      await dialog.waitFor({ state: 'detached' });
    },
    sees: (text: string | RegExp) => page.getByText(text).first().waitFor(),
    /** The texts of a column of a table, counted from 1. */
    column: (table: string, at: number) => page.locator(`table[aria-label="${table}"] > tbody > tr > td:nth-child(${at})`).allInnerTexts(),
    command: () => place.getByRole('group', { name: 'The same on the command line' }).innerText(),
  };
}

export const upload = (input: Locator, name: string, content: Buffer) => input.setInputFiles({ name, mimeType: '', buffer: content });

/** Runs a command line from the console in a shell, with the real CLI. Resolves to its output. */
export async function inShell(line: string, cwd?: string): Promise<string> {
  const script = `flotilla() { "$NODE" "$CLI" "$@"; }\n${line}`;
  const env = { PATH: process.env['PATH'], NODE: process.execPath, CLI: FLOTILLA };
  return (await promisify(execFile)('bash', ['-c', script], { env, cwd })).stdout;
}
