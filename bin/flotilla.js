#!/usr/bin/env node
import './check-node.js';

// Node would parse and link a static import before the check has run.
import('./launch.js');
