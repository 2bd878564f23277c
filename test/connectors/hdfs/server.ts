/** Hadoop's own name nodes and data node, with permissions on. A listing has only three names on a page. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { JAVA, jarsOf } from '../../interop/java/jvm.ts';
import { freePorts, until } from '../../processes.ts';
import { ServerProcess } from '../server-process.ts';

export type Hdfs = Awaited<ReturnType<typeof startHdfs>>;

export async function startHdfs(opened: AsyncDisposableStack) {
  const jars = await jarsOf(join(import.meta.dirname, 'pom.xml'));
  const server = opened.use(new ServerProcess());
  const first = await freePorts(4);
  const options = ['--add-opens=java.base/java.lang=ALL-UNNAMED', `-Djava.io.tmpdir=${server.directory}`, '-cp', join(jars, '*')];
  await server.start([...JAVA, ...options, join(import.meta.dirname, 'Cluster.java'), String(first)], /HDFS is ready/);
  let active = 0;
  const ask = async (method: string, op: string, path: string, redirect: 'follow' | 'manual' = 'follow') => {
    const url = `http://127.0.0.1:${first + active}/webhdfs/v1${path.split('/').map(encodeURIComponent).join('/')}`;
    const answer = await fetch(`${url}?user.name=flotilla&op=${op}`, { method, redirect });
    if (answer.status >= 400 && answer.status !== 404) throw new Error(`${op} ${path}: ${await answer.text()}`);
    return answer;
  };
  const list = async (directory: string): Promise<{ pathSuffix: string; type: string }[]> =>
    JSON.parse(await (await ask('GET', 'LISTSTATUS', directory)).text()).FileStatuses?.FileStatus ?? [];
  /** Returns the content of each file below a directory, by its path from there. Files that are being written are left out. */
  const filesBelow = async (directory: string): Promise<Map<string, Buffer>> => {
    const files = new Map<string, Buffer>();
    for (const { pathSuffix: name, type } of await list(directory)) {
      if (type === 'FILE') files.set(name, Buffer.from(await (await ask('GET', 'OPEN', `${directory}/${name}`)).arrayBuffer()));
      else if (name !== '+tmp') for (const [path, bytes] of await filesBelow(`${directory}/${name}`)) files.set(`${name}/${path}`, bytes);
    }
    return files;
  };
  return {
    ask,
    list,
    filesBelow,
    urls: [0, 1].map((node) => `webhdfs://127.0.0.1:${first + node}`).join(),
    port: () => first + active,
    /** The file appears whole. */
    async put(path: string, content: string): Promise<void> {
      const dataNode = (await ask('PUT', 'CREATE', '/data/draft', 'manual')).headers.get('location') ?? '';
      // A data node sends `100 Continue` unasked, which `fetch` refuses.
      const [answer] = await once(request(dataNode, { method: 'PUT', agent: false }).end(content), 'response');
      if (answer.resume().statusCode !== 201) throw new Error(`The data node answered ${answer.statusCode}.`);
      await ask('PUT', `RENAME&renameoptions=OVERWRITE&destination=${encodeURIComponent(path)}`, '/data/draft');
    },
    async failOver(): Promise<void> {
      const file = server.writeFile('failover', '');
      await until(() => !existsSync(file));
      active = 1 - active;
    },
  };
}
