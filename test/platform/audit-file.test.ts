import { mkdtempSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import { intoLog } from '../../src/broker/access/authorization/audit.ts';
import { AuditFile, openAuditFile } from '../../src/platform/audit-file.ts';
import { openLogger } from '../../src/platform/logger.ts';

const directory = mkdtempSync(join(tmpdir(), 'flotilla-audit-'));
afterAll(() => rmSync(directory, { recursive: true }));

const never = () => expect.unreachable('a line was lost');
const parsed = (text: string) => text.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line)]));

it('the audit file has one line per event, is accessible only to its owner, and is recreated after rotation', async () => {
  const path = join(directory, 'audit.log');
  const file = await openAuditFile(path, silentLogger);
  const clientId = 'a"}\n{"event":"forged"}';
  file.write('audit.access', { clientId }, never);
  file.write('audit.login', {}, never);
  await file.close();
  renameSync(path, `${path}.1`);
  file.write('audit.change', {}, never);
  await file.close();
  expect(parsed(readFileSync(`${path}.1`, 'utf8'))).toMatchObject([{ event: 'audit.access', clientId }, { event: 'audit.login' }]);
  expect(parsed(readFileSync(path, 'utf8'))).toEqual([{ time: expect.any(String), event: 'audit.change' }]);
  if (process.platform !== 'win32') expect([path, `${path}.1`].map((each) => statSync(each).mode & 0o777)).toEqual([0o600, 0o600]);
});

it('a broker does not start with an audit file that it cannot write', async () => {
  const opening = openAuditFile(join(directory, 'missing', 'audit.log'), silentLogger);
  await expect(opening).rejects.toMatchObject({ code: 'INVALID_CONFIG', message: expect.stringContaining('flotilla.audit.log.file') });
});

it('a full disk loses lines, is logged once, and does not corrupt later lines', async () => {
  let content = '';
  let isFull = true;
  const append = async (text: string) => {
    content += isFull ? text.slice(0, 10) : text;
    if (isFull) throw new Error('ENOSPC');
  };
  const logged: string[] = [];
  const file = new AuditFile(append, { ...silentLogger, error: (event) => logged.push(event) });
  let lost = 0;
  for (let n = 0; n < 3; n++) file.write('audit.access', {}, () => lost++);
  await file.close();
  isFull = false;
  file.write('audit.change', {}, never);
  await file.close();
  expect({ lost, logged }).toEqual({ lost: 3, logged: ['audit-file.failed'] });
  expect(JSON.parse(content.trim().split('\n').at(-1) ?? '')).toMatchObject({ event: 'audit.change' });
});

it.each(['json', 'text'] as const)("without a file, each event is one line in the broker's %s log, at any log level", (format) => {
  let text = '';
  const write = (line: string) => {
    text += line;
  };
  const log = openLogger({ level: 'error', format, write });
  intoLog(log.unfiltered).write('audit.access', { clientId: 'a\nforged\u001b[2J' }, never);
  log.info('not-logged');
  expect(text).toMatch(/^\P{Cc}*audit\.access\P{Cc}*\n$/u);
  expect(text).toMatch(/audit(=|":)true/);
});
