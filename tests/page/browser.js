// Starts Chromium for a test file.
import {mkdirSync, readFileSync} from 'node:fs';
import {basename, join} from 'node:path';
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

// They share their storage, unlike the pages of open().
export async function openTabs(url, count) {
  const context = await browser.newContext({ignoreHTTPSErrors: true});
  const tabs = await Promise.all(Array.from({length: count}, () => context.newPage()));
  for (const tab of tabs) await tab.goto(url);
  return tabs;
}

export const shoot = (page, name, fullPage = true) => folder && page.screenshot({path: join(folder, `${name}.png`), fullPage});

export const button = (within, name) => within.getByRole('button', {name, exact: true});

export const fitsScreen = page => page.evaluate(() => [document.documentElement, ...document.querySelectorAll('dialog')]
  .every(element => element.scrollWidth <= element.clientWidth));

export const shadesOf = canvas => canvas.evaluate(one => new Set(one.getContext('2d').getImageData(0, 0, one.width, one.height).data).size);

export async function showView(page, view) {
  const tabs = page.getByRole('navigation');
  // This takes one step, because the button goes as soon as a camera appears.
  if (view !== 'cluster') await tabs.evaluate(element => element.querySelector('button')?.click());
  await tabs.getByRole('link', {name: view}).click();
  await tabs.locator('[aria-current]', {hasText: view}).waitFor();
}

export async function dropPhoto(page, file) {
  await page.locator('.photo').waitFor();
  await page.locator('.lane').first().evaluate((lane, [name, base64]) => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([Uint8Array.from(atob(base64), byte => byte.charCodeAt(0))], name));
    lane.dispatchEvent(new DragEvent('drop', {dataTransfer, bubbles: true}));
  }, [basename(file), readFileSync(file, 'base64')]);
}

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
