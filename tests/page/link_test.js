// The link that `hyps access` prints, and what the clients of a closed cluster see without it.
import assert from 'node:assert/strict';
import {join} from 'node:path';
import {after, before, describe, test} from 'node:test';

import {button, dropPhoto, fitsScreen, open, openPanel, shoot, showView, submit} from './browser.js';
import {ClosedCluster, root} from './cluster.js';

describe('A closed cluster', () => {
  const cluster = new ClosedCluster();
  const star = join(root, 'models/images/star.jpg');
  const newLink = async () => (await cluster.access()).link;
  const showsCluster = page => page.getByText('2 workers online').waitFor();
  const showsPicture = async page => {
    await showView(page, 'cameras');
    await page.getByRole('img', {name: /the latest image/}).first().waitFor();
  };
  const actsAsClient = async page => {
    await page.getByText('You are connected as a client, without pictures or actions').waitFor();
    await showView(page, 'cluster');
    await dropPhoto(page, star);
    await page.locator('.photo').getByText(/^star/).waitFor();
    await (await openPanel(page, 'Drain w1')).getByText('log in as an operator').waitFor();
    await page.keyboard.press('Escape');
    await showView(page, 'cameras');
    await page.locator('.camera').first().waitFor();
    for (const absent of [page.locator('.camera img'), page.getByRole('alert'), page.getByText('Pictures are off')]) assert.equal(await absent.count(), 0);
    assert.deepEqual(page.faults, []);
  };
  before(async () => {
    await cluster.up();
    await cluster.hyps('deploy', join(cluster.models, 'shapes.onnx'));
    await cluster.hyps('infer', star, '--source', 'door');
  });
  after(() => cluster.stop());

  test('logs an operator in by a link, which leaves the address and works once', async () => {
    const link = await newLink();
    const page = await open(link);
    await showsCluster(page);
    const {entries} = await (await page.context().newCDPSession(page)).send('Page.getNavigationHistory');
    assert.ok(entries.every(({url}) => !url.includes('login=')));
    await submit(await openPanel(page, 'Drain w2'), 'Drain', 'w2 holds nothing');
    await submit(await openPanel(page, 'Resume w2'), 'Resume', 'w2 may hold partitions again');
    await shoot(page, 'link');
    await showsPicture(page);
    await page.goto('about:blank');
    await page.goto(link);
    await showsCluster(page);
    assert.deepEqual(page.faults, []);

    const phone = await open(link, {viewport: {width: 360, height: 740}});
    await phone.getByRole('alert').getByText('This link has been used already').waitFor();
    await phone.getByText('sudo hyps access').waitFor();
    assert.ok(await fitsScreen(phone));
    await shoot(phone, 'link-used');
    await phone.goto(await newLink());  // Only the fragment changes, so the page stays.
    await showsCluster(phone);
    assert.ok(!phone.url().includes('login='));
    await button(phone, 'Log out').click();
    await phone.getByLabel('Password').waitFor();
    await showsPicture(page);
    await Promise.all([page.close(), phone.close()]);
  });

  test('shows a client with a password neither pictures nor actions, on either port', async () => {
    const {password} = await cluster.access('add', 'tablet');
    for (const url of [cluster.gatewayUrl, cluster.url]) {
      const page = await open(url);
      await page.getByLabel('Name').fill('tablet');
      await shoot(page, 'link-missing');
      await page.getByLabel('Password').fill(password);
      await button(page, 'Log in').click();
      await (url === cluster.url ? page.getByText('connected as a client').waitFor() : actsAsClient(page));
      await page.close();
    }
  });

  test('treats an anonymous visitor as a client, but not a session that has ended', async () => {
    await cluster.hyps('access', '--folder', cluster.certs, 'add', 'anonymous');
    const page = await open(cluster.gatewayUrl);
    await actsAsClient(page);
    await shoot(page, 'anonymous');
    await button(page, 'Log in').click();
    await page.getByLabel('Password').waitFor();
    await page.goto(await newLink());
    await showsPicture(page);
    assert.equal(await page.getByText('connected as a client').count(), 0);
    await cluster.hyps('login', 'revoke', 'link:operator');
    await page.getByRole('alert').getByText('Your session has ended').waitFor();
    await page.close();
  });
});
