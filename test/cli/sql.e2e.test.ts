import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { root } from '../../scripts/repository.ts';
import { shellWord } from '../../src/base/format-value.ts';
import { connectCluster } from '../../src/cli/connect.ts';
import { freePorts, TemporaryDirectory } from '../processes.ts';
import { Running } from '../worker/processes.ts';
import { flotilla } from './command-line.ts';
import { screenOf } from './sql/mock.ts';

const directory = new TemporaryDirectory();
let dev: Running;
let bootstrap: string;
const run = (argv: readonly string[], stdin = '') => flotilla([...argv, bootstrap], { connect: connectCluster, stdin });

beforeAll(async () => {
  const port = await freePorts(1);
  bootstrap = `--bootstrap=127.0.0.1:${port}`;
  dev = new Running(['dev', '--brokers=1', `--port=${port}`], { cwd: directory.path });
  await dev.says(/^ready /m);
  await run(['topic', 'create', 'orders', '--partitions=1']);
  await run(['produce', 'orders'], '{"customer":"ada","total":9007199254740993}\n{"customer":"bob","total":2}\n');
});

afterAll(async () => {
  await dev[Symbol.asyncDispose]();
  directory[Symbol.dispose]();
});

test('a script reads a topic, declares a table, and stops at its mistake', async () => {
  const script = `SELECT * FROM orders LIMIT 5;
CREATE TABLE stock (item STRING PRIMARY KEY, n INT) WITH (KAFKA_TOPIC='stock', VALUE_FORMAT='JSON', PARTITIONS=1);
DESCRIBE stock;
SELECT customer,
  totl FROM orders;
DROP TABLE stock;`;
  const { code, out, err } = await run(['sql', '--format=csv'], script);
  expect([code, out]).toEqual([
    1,
    'CUSTOMER,TOTAL\nada,9007199254740993\nbob,2\nCOLUMN,TYPE,ROLE\nITEM,STRING,PRIMARY KEY\nN,INTEGER,""\n',
  ]);
  expect(err).toContain(
    'flotilla: standard input, line 5:3: There is no column TOTL. Did you mean TOTAL? No record of orders has the field totl.\n    totl FROM orders;\n    ^^^^\n',
  );
});

// Other systems' `script` has other options.
test.runIf(process.platform === 'linux')('on a terminal, the shell completes, shows rows, and updates a table until Ctrl-C', async () => {
  const command = [process.execPath, join(root, 'bin/flotilla.js'), 'sql', bootstrap].map(shellWord).join(' ');
  const env = { ...process.env, TERM: 'xterm', XDG_STATE_HOME: directory.path };
  const terminal = spawn('script', ['--quiet', '--return', '--command', command, '/dev/null'], { env });
  onTestFinished(() => void terminal.kill('SIGKILL'));
  const closed = once(terminal, 'close');
  let output = '';
  terminal.stdout.setEncoding('utf8').on('data', (text) => (output += text));
  const after = (keys: string, shown: RegExp) => {
    terminal.stdin.write(keys);
    return expect.poll(() => screenOf(output), { interval: 10, timeout: 30_000 }).toMatch(shown);
  };

  await after('', /sql>$/);
  await after('SELECT * FROM ord\t', /FROM orders$/);
  await after('\rWHERE CUS\t', /-> WHERE CUSTOMER$/);
  await after(" = 'bob' LIMIT 5;\r", /CUSTOMER +TOTAL\nbob +2\n1 row\.\nsql>$/);
  await after('SELECT customer, COUNT(*) AS n FROM orders GROUP BY customer EMIT CHANGES;\r', /N\nada +1\nbob +1\n2 rows\. Ctrl-C/);
  await run(['produce', 'orders'], '{"customer":"ada","total":1}\n');
  await after('', /N\nada +2\nbob +1\n2 rows\. Ctrl-C/);
  await after('\x03', /CUSTOMER +N\nada +2\nbob +1\n2 rows\.\nsql>$/);
  terminal.stdin.write('\x04');
  expect(await closed).toEqual([0, null]);
});
