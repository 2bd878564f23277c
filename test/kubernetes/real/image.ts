/** Builds the image that the tests install and loads it onto the nodes, unless an existing one is given in KUBERNETES_TEST_IMAGE. */
import { execFileSync } from 'node:child_process';
import { IMAGE as BUILT, WORKER_IMAGE as BUILT_WORKER, buildBrokerImage, buildWorkerImage } from '../../docker/images.ts';

const { KUBERNETES_TEST_IMAGE: given, KUBERNETES_TEST_WORKER_IMAGE: givenWorker, KUBERNETES_TEST_LOAD: load } = process.env;
export const IMAGE = given ?? BUILT;
export const WORKER_IMAGE = givenWorker ?? BUILT_WORKER;

export function loadImage(): void {
  if (given !== undefined) return;
  buildBrokerImage();
  copyToNodes(BUILT);
}

/** The same for the worker's image and KUBERNETES_TEST_WORKER_IMAGE. */
export function loadWorkerImage(): void {
  if (givenWorker !== undefined) return;
  buildWorkerImage();
  copyToNodes(BUILT_WORKER);
}

function copyToNodes(image: string): void {
  if (load !== undefined) execFileSync(load.replaceAll('{image}', image), { shell: true, stdio: ['ignore', 'ignore', 'inherit'] });
}
