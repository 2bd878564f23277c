import { readFileSync } from 'node:fs';

interface Report {
  readonly userLimits?: { readonly open_files?: { readonly soft: number | 'unlimited' } };
}

/** How many files and sockets this process may have open: Node raises it at its start as far as it may be. Undefined: no limit, or none known. */
export function openFileLimit(): number | undefined {
  const soft = fromProc() ?? fromReport();
  return typeof soft === 'number' ? soft : undefined;
}

/** A report of Node takes 10 ms, this one takes none. */
function fromProc(): number | undefined {
  try {
    const [, soft] = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8')) ?? [];
    return soft === undefined ? undefined : Number(soft);
  } catch {
    return undefined;
  }
}

function fromReport(): number | 'unlimited' | undefined {
  const report = process.report as typeof process.report & { excludeNetwork: boolean };
  report.excludeNetwork = true;
  return (report.getReport() as Report).userLimits?.open_files?.soft;
}
