/** Builds the images of deploy/Dockerfile. */
import { spawnSync } from 'node:child_process';
import { root } from '../../scripts/repository.ts';

/** The name is not `flotilla`, because a running cluster may use that image. */
export const IMAGE = 'flotilla-test:now';
export const NEXT_IMAGE = 'flotilla-test:next';
export const WORKER_IMAGE = 'flotilla-test:worker';

/** Even a build from Docker's cache takes seconds, so a process builds each image once. */
const built = new Set<string>();

export function buildBrokerImage(): void {
  build('broker', IMAGE);
}

/** Builds a stand-in for the next release. */
export function buildNextImage(): void {
  build('broker', NEXT_IMAGE);
}

export function buildWorkerImage(): void {
  build('worker', WORKER_IMAGE);
}

function build(target: string, image: string): void {
  if (built.has(image)) return;
  const args = ['build', '--file', 'deploy/Dockerfile', '--target', target, '--tag', image, '--build-arg', `REVISION=${image}`, '.'];
  const base = process.env['FLOTILLA_BASE_IMAGE'];
  if (base !== undefined) args.push('--build-arg', `BASE=${base}`);
  const { status, stdout, stderr } = spawnSync('docker', args, { cwd: root, encoding: 'utf8' });
  if (status !== 0) throw new Error(`docker ${args.join(' ')}: exit ${status}\n${stdout}${stderr}`);
  built.add(image);
}
