/** Serves profiles, and prints its port. A snapshot of its heap is quick, unlike that of a worker that has run many tests. */
import { loadConfig } from '../../src/broker/config/config.ts';
import { HttpGuard } from '../../src/http/guard.ts';
import { Probes } from '../../src/http/probes.ts';

const config = loadConfig({ set: ['node.id=7', 'flotilla.http.listener=127.0.0.1:0'] });
const probes = await Probes.open(config, new HttpGuard(config));
process.stdout.write(String(probes?.port));
process.stdin.resume().once('end', () => probes?.close());
