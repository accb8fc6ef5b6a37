// Runs all tests in one process and in this order: they share the browser and the cluster of `scenario`.
import { before } from 'node:test';
import { fileURLToPath } from 'node:url';
import { run, scratch } from './cluster.js';
import { createHostileObjects } from './hostile.test.js';
import { breakWorkloads } from './incidents.test.js';
import './slider.test.js';
import './rights.test.js';
import './sessions.test.js';
import './apply.test.js';
import './operator.test.js';
import './requests.test.js';
import './calls.test.js';
import './application.test.js';
import './live.test.js';

const scenario = fileURLToPath(new URL('scenario', import.meta.url));
before(() => Promise.all([run(scenario, [scratch(''), '0']), breakWorkloads(), createHostileObjects()]));
