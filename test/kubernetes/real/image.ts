/** Builds the image that the tests install and loads it onto the nodes, unless an existing one is given in KUBERNETES_TEST_IMAGE. */
import { execFileSync } from 'node:child_process';
import { IMAGE as BUILT, buildImages } from '../../docker/images.ts';

const { KUBERNETES_TEST_IMAGE: given, KUBERNETES_TEST_LOAD: load } = process.env;
export const IMAGE = given ?? BUILT;

export function loadImage(): void {
  if (given !== undefined) return;
  buildImages();
  if (load !== undefined) execFileSync(load.replaceAll('{image}', BUILT), { shell: true, stdio: ['ignore', 'ignore', 'inherit'] });
}
