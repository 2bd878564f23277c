import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../scripts/repository.ts';
import { TemporaryDirectory } from '../processes.ts';
import { testTour } from './tour.ts';

const environment = new TemporaryDirectory();
process.on('exit', () => environment[Symbol.dispose]());

testTour('python', async (run) => {
  const python = environment.join('bin', 'python');
  await run('python3', '-m', 'venv', environment.path);
  await run(python, '-m', 'pip', 'install', '--quiet', '--no-compile', '--disable-pip-version-check', '-r', 'requirements.txt');
  const files = readdirSync(join(root, 'proto/flotilla/v1')).map((file) => `../../proto/flotilla/v1/${file}`);
  await run(python, '-m', 'grpc_tools.protoc', '-I', '../../proto', '--python_out=.', '--grpc_python_out=.', ...files);
  return [python, 'tour.py'];
});
