// Starts Chromium for a test file.
import {mkdirSync} from 'node:fs';
import {join} from 'node:path';
import {after, before} from 'node:test';
import {chromium} from 'playwright-core';

// The browser resolves this public name to this machine, as it would after DNS rebinding.
export const PUBLIC_NAME = 'rebound.example';

const folder = process.env.SCREENSHOTS;
let browser;

before(async () => {
  if (folder) mkdirSync(folder, {recursive: true});
  browser = await chromium.launch({
    executablePath: process.env.CHROMIUM,
    args: ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update',
           '--disable-sync', '--no-proxy-server', `--host-resolver-rules=MAP ${PUBLIC_NAME} 127.0.0.1`],
  });
});
after(() => browser?.close());

export async function open(url, options = {}) {
  const page = await browser.newPage({viewport: {width: 1280, height: 900}, ignoreHTTPSErrors: true, ...options});
  page.faults = [];
  page.on('pageerror', error => page.faults.push(error.message));
  await page.goto(url);
  return page;
}

export const shoot = (page, name, fullPage = true) => folder && page.screenshot({path: join(folder, `${name}.png`), fullPage});

export const showView = async (page, view) => {
  await page.getByRole('navigation').getByRole('link', {name: view}).click();
  await page.locator('nav [aria-current]', {hasText: view}).waitFor();
};

export const button = (within, name) => within.getByRole('button', {name, exact: true});

export async function openPanel(page, name) {
  await showView(page, /^(Deploy|Drain|Resume)/.test(name) ? 'cluster' : 'cameras');
  await button(page, name).click();
  return page.getByRole('dialog');
}

export async function submit(panel, name, output) {
  await button(panel, name).click();
  await panel.getByRole('status').getByText(output).waitFor();
  await button(panel, 'Done').click();
  await panel.waitFor({state: 'detached'});
}

export async function logIn(cluster, name, {url = cluster.gatewayUrl, ...options} = {}) {
  const page = await open(url, options);
  await page.getByLabel('Name').fill(name);
  await page.getByLabel('Password').fill(cluster.passwords[name]);
  await button(page, 'Log in').click();
  await page.getByText(`${cluster.workers.length} workers online`).waitFor();
  return page;
}
