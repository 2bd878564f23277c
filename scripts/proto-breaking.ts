/** Fails if the `.proto` files would break a program that was generated from those of the previous release. */
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkOut, PREVIOUS_RELEASE } from '../test/upgrade/releases.ts';
import { root, tool } from './repository.ts';

using directory = mkdtempDisposableSync(join(tmpdir(), 'flotilla-proto-'));
const [node = '', ...buf] = tool('@bufbuild/buf', 'buf');
const args = [...buf, 'breaking', '--against', checkOut(PREVIOUS_RELEASE.commit, directory.path)];
process.exitCode = spawnSync(node, args, { cwd: root, stdio: 'inherit' }).status ?? 1;
