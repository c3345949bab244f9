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
  const page = await browser.newPage({viewport: {width: 1280, height: 900}, ...options});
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
