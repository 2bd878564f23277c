/** A user's actions on the SQL page. */
import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { userAt } from './user-actions.ts';

export function sqlUserAt(page: Page) {
  const user = userAt(page);
  const editor = page.getByRole('textbox', { name: 'SQL', exact: true });
  const latest = page.locator('.outcome').first();
  const write = async (sql: string) => {
    await editor.press('ControlOrMeta+a');
    await page.keyboard.insertText(sql);
  };
  return {
    ...user,
    editor,
    latest,
    write,
    text: async () => (await editor.locator('.cm-line').allTextContents()).join('\n'),
    /** Runs all statements, and waits until the last has this state. */
    async run(sql: string, state = 'done') {
      await write(sql);
      await user.press('Run all');
      const start = (sql.split(/;\s*/).findLast(Boolean) ?? '').replaceAll(/\s+/g, ' ').slice(0, 20);
      await latest.getByRole('heading', { name: start }).or(latest.getByRole('alert')).first().waitFor();
      await latest
        .getByRole('status')
        .getByText(state === 'running' ? /./ : /done|failed/)
        .first()
        .waitFor();
      if ((await latest.locator('.badge').first().innerText()) !== state) throw new Error(await latest.innerText());
    },
    /** Completes the dialog of "Download". */
    async save(format: 'CSV' | 'JSON') {
      await user.choose('Format', format);
      const [file] = await Promise.all([page.waitForEvent('download'), user.confirm('Download')]);
      return { name: file.suggestedFilename(), text: readFileSync(await file.path(), 'utf8') };
    },
    /** The cells of each row of the latest result, with a space between them. */
    rows: async () => (await latest.locator('tbody tr').allInnerTexts()).map((row) => row.trim().replaceAll(/\s*\t\s*/g, ' ')),
  };
}
