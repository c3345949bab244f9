// Logging in to a secure cluster. tests/cluster also runs this on machines from deploy/cluster.sh.
import assert from 'node:assert/strict';
import {once} from 'node:events';
import {createServer} from 'node:http';
import {join} from 'node:path';
import {after, before, describe, test} from 'node:test';

import {button, dropPhoto, logIn, open, openPanel, openTabs, shoot, showView, submit} from './browser.js';
import {ClosedCluster, Machines, root, until} from './cluster.js';

describe('A cluster with logins', () => {
  const cluster = Machines.NAMES ? new Machines() : new ClosedCluster({isSecure: true});
  const worker = cluster.workers.at(-1);
  const drainAndResume = async page => {
    await submit(await openPanel(page, `Drain ${worker}`), 'Drain', `${worker} holds nothing`);
    await page.locator('.lane.drained').waitFor();
    await submit(await openPanel(page, `Resume ${worker}`), 'Resume', `${worker} may hold partitions again`);
  };
  const sessionsOf = async login => (await cluster.json('login', 'list')).find(({name}) => name === login).sessions;
  before(async () => {
    await cluster.up();
    await cluster.hyps('deploy', join(cluster.models, 'shapes.onnx'));
  });
  after(() => cluster.stop());

  test('redirects its old address, and refuses a wrong password', async () => {
    const page = await open(cluster.gatewayUrl.replace('https', 'http'));
    assert.equal(page.url(), `${cluster.gatewayUrl}/`);
    await page.getByLabel('Name').fill('alice');
    await page.getByLabel('Password').fill('wrong');
    await button(page, 'Log in').click();
    await page.getByRole('alert').getByText('The name or the password is wrong').waitFor();
    await shoot(page, 'login');
    await page.close();
  });

  test('does not blame the password while the gateway is away', async () => {
    const page = await open(cluster.gatewayUrl);
    await page.getByLabel('Name').fill('alice');
    await page.getByLabel('Password').fill(cluster.passwords.alice);
    await page.route('**', route => route.abort('connectionrefused'));
    await button(page, 'Log in').click();
    await page.getByRole('alert').getByText('The gateway is unreachable').waitFor();
    await page.close();
  });

  test('lets an operator act on each control node, and keeps no password', async () => {
    for (const url of cluster.nodeUrls) {
      const page = await logIn(cluster, 'alice', {url});
      await page.reload();
      await drainAndResume(page);
      await page.locator('input[type=file]').setInputFiles(join(root, 'models/images/star.jpg'));
      await page.locator('.photo').getByText(/^star/).waitFor();
      assert.equal(await page.getByText('This cluster is open').count(), 0);
      assert.ok(!(await page.evaluate(() => JSON.stringify(sessionStorage))).includes(cluster.passwords.alice));
      await button(page, 'Log out').click();
      await page.getByLabel('Password').waitFor();
      assert.equal(await sessionsOf('alice'), 0);
      assert.deepEqual(page.faults, []);
      await page.close();
    }
  });

  test('logs the whole browser out, after logins in two tabs and a double click', async () => {
    const tabs = await openTabs(cluster.gatewayUrl, 2);
    for (const tab of tabs) {
      await tab.getByLabel('Name').fill('alice');
      await tab.getByLabel('Password').fill(cluster.passwords.alice);
    }
    for (const tab of tabs) {
      await button(tab, 'Log in').dblclick();
      await button(tab, 'Log out').waitFor();
    }
    assert.equal(await sessionsOf('alice'), 2);
    await button(tabs[0], 'Log out').click();
    for (const tab of tabs) await tab.getByLabel('Password').waitFor();
    assert.equal(await sessionsOf('alice'), 0);
    await tabs[0].context().close();
  });

  test('draws the feature maps of an operator’s photo', {skip: Boolean(Machines.NAMES)}, async () => {
    await cluster.hyps('deploy', join(cluster.models, 'shapes.onnx'), '--slices', '/fc1/Gemm=2');
    const page = await logIn(cluster, 'alice');
    await page.locator('.stage-head').getByText('in 2 slices').waitFor();
    await dropPhoto(page, join(root, 'models/images/star.jpg'));
    await page.locator('.maps canvas').first().waitFor();
    await page.close();
  });

  test('lets a guest only watch, until the session is revoked', async () => {
    const page = await logIn(cluster, 'guest');
    await showView(page, 'cluster');
    await page.locator('input[type=file]').setInputFiles(join(root, 'models/images/star.jpg'));
    await page.getByText('does not let this user send images').waitFor();
    await button(page, 'Connect a client').click();
    await page.getByLabel('The client’s name').fill('Door bell');
    await page.getByText('sudo hyps access add door-bell --model shapes').waitFor();
    await shoot(page, 'client', false);
    await page.keyboard.press('Escape');
    await (await openPanel(page, `Drain ${worker}`)).getByText('log in as an operator').waitFor();
    await cluster.hyps('login', 'revoke', 'guest');
    await page.getByRole('alert').getByText('Your session has ended').waitFor();
    await page.close();
  });

  test('gives nothing to another site in the browser of an operator', async t => {
    const otherSite = createServer((_, reply) => reply.setHeader('Content-Type', 'text/html').end('<p>'));
    await once(otherSite.listen(0, '127.0.0.1'), 'listening');
    t.after(() => otherSite.close());
    const page = await logIn(cluster, 'alice');
    await page.goto(`http://127.0.0.1:${otherSite.address().port}`);
    await page.addScriptTag({url: `${cluster.gatewayUrl}/mqtt.js`});
    const outcomes = await page.evaluate(async ([url, name, password]) => {
      const post = (action, login) => fetch(`${url}/dashboard/${action}`, {method: 'POST', body: JSON.stringify({name}), headers: {'Hyps-Login': JSON.stringify(login)}})
        .then(reply => reply.status, () => 'blocked');
      const connected = window.mqtt.connectAsync(url.replace('http', 'ws'), {clientId: 'hyps-other', reconnectPeriod: 0}, false).then(() => true, () => false);
      return [await post('drain', {}), await post('log-in', {name: 'alice', password}), await connected];
    }, [cluster.gatewayUrl, worker, cluster.passwords.alice]);
    assert.deepEqual(outcomes, [403, 'blocked', false]);
    await page.close();
  });

  if (!Machines.NAMES) return;

  test('keeps its sessions when the leader is unplugged, even the one that it served', async () => {
    const control = async () => (await cluster.json('get', 'status')).control;
    const {leader} = await control();
    const index = Machines.NAMES.indexOf(leader);
    const pages = [];
    for (const step of [0, 1]) pages.push(await logIn(cluster, 'alice', {url: cluster.nodeUrls[(index + step) % 3]}));
    cluster.host = Machines.NAMES[(index + 1) % 3];
    const since = Date.now();
    await cluster.plug(leader, false);
    try {
      for (const page of pages.toReversed()) {
        await page.getByText(new RegExp(`^(?!${leader})\\S+ leads$`)).waitFor({timeout: 90_000});
        console.log(`${page.url()} shows the new leader after ${(Date.now() - since) / 1000} s`);
      }
      for (const page of pages) await drainAndResume(page);
      await shoot(pages[0], 'secured-failover');
    } finally {
      await cluster.plug(leader, true);
    }
    await until('redundancy', async () => (await control()).survives_failure, 120_000);
  });
});
