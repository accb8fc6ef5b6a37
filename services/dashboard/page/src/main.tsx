import './base.css';
import { createRoot } from 'react-dom/client';
import { startRouter } from './core/router';
import { App } from './shell/app';
import { startEntry } from './shell/entry';
import { startTheme } from './shell/theme';

startTheme();
startRouter();
startEntry();
const root = document.getElementById('app');
if (root) createRoot(root).render(<App />);
